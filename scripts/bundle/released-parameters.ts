/**
 * The client's methods accept null for an option's default, which the types of 0.4 did not. But a
 * wrapper that takes its types from a method, as with `Parameters<QuorateClient["put"]>`, must still
 * get the released `PutOptions`, or it would stop compiling.
 *
 * So each published signature gets a type parameter that is never inferred. A call uses its default,
 * `any`, which selects both branches of `CallOptions`. A derived type uses its constraint.
 */
const CALL_OPTIONS = `
/** \`Options\`, in which a call may also pass null or undefined to select a default. */
export type CallOptions<Options, Strict> = Strict extends true ? Options : OrDefault<Options>;
`;

/** Captures the name, the type parameters, the text up to the options' type, that type, and the rest. */
const SIGNATURE =
  /^((?: +|declare function )\w+)(?:<([^(\n]+)>)?(\(.*)OrDefault<(\w+(?:<[^<>]*>)?)>([,)].*)$/gmu;

/** Rewrites the signatures with `OrDefault` in a bundled declaration file. */
export function keepReleasedParameters(declarations: string): string {
  const rewritten = declarations.replaceAll(
    SIGNATURE,
    (line, ...groups: (string | undefined)[]) => {
      const [name = "", generics, before = "", options = "", after = ""] = groups;
      // A constructor cannot be generic, but `ConstructorParameters` uses the last overload.
      if (name.trim() === "constructor") return `${line}\n${name}${before}${options}${after}`;
      const others = generics === undefined ? "" : `${generics}, `;
      return `${name}<${others}Strict extends true = any>${before}CallOptions<${options}, Strict>${after}`;
    },
  );
  return rewritten === declarations ? declarations : rewritten + CALL_OPTIONS;
}
