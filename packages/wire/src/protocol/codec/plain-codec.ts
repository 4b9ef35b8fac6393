import type { Codec } from "./codec.ts";
import type { Shape } from "./shape.ts";

/**
 * The codec of a message whose fields follow the type code unchanged, in the order of `shape`. A
 * field without a check in `shape` does not compile.
 */
export function plainCodec<M extends { readonly type: string }>(
  type: M["type"],
  code: number,
  shape: Shape<Omit<M, "type">>,
): Codec<M> {
  const parts = (Object.keys(shape) as (keyof typeof shape & string)[]).map((name) => ({
    name,
    check: shape[name],
    field: `${type}.${name}`,
  }));
  return {
    code,
    toFields: (message) => {
      const fields: unknown[] = [code];
      for (const { name } of parts) fields.push(message[name]);
      return fields;
    },
    fromFields: (fields) => {
      const message: Record<string, unknown> = { type };
      let at = 1;
      for (const { name, check, field } of parts) {
        message[name] = check(fields[at], field);
        at += 1;
      }
      return message as unknown as M; // every name of the shape was filled in
    },
  };
}
