/**
 * Allows null and undefined for every optional property of `Options`. Passing either selects that
 * option's default. Only a condition, such as `ifRevision`, is refused if it is undefined.
 */
export type OrDefault<Options> = {
  [Name in keyof Options]: undefined extends Options[Name]
    ? Options[Name] | null | undefined
    : Options[Name];
};
