/**
 * The user's environment variables, before `private-environment.ts` removes them. Use them only for
 * querying git about the checkout, and for downloading and building tools (which needs the user's
 * registry and proxy settings).
 */
export const USER_ENVIRONMENT: Readonly<NodeJS.ProcessEnv> = { ...process.env };
