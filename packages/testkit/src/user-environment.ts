/**
 * The user's environment variables, before `private-environment.ts` removes them. Use them only to
 * download and build tools, which needs the user's registry and proxy, and to query git about the
 * checkout.
 */
export const USER_ENVIRONMENT: Readonly<NodeJS.ProcessEnv> = { ...process.env };
