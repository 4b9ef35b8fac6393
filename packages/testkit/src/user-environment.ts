/**
 * The variables as the user has them, before `private-environment.ts` removes them. Only for
 * downloading and building tools, which needs the user's registry and proxy, and for asking git
 * about the checkout.
 */
export const USER_ENVIRONMENT: Readonly<NodeJS.ProcessEnv> = { ...process.env };
