/** `Options` as a call accepts them: null or undefined selects an optional property's default. */
export type OrDefault<Options> = {
  [Name in keyof Options]: undefined extends Options[Name]
    ? Options[Name] | null | undefined
    : Options[Name];
};
