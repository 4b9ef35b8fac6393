/** A set of environment variables, such as `process.env`. */
export type Environment = Readonly<Record<string, string | undefined>>;
