import { parseSync, Visitor } from "rolldown/utils";

/**
 * Rewrites the statement ``assert(condition, `entry ${index}`)`` so that it builds its message only
 * on failure. A node runs dozens of assertions for each entry, and formatting their numbers takes
 * longer than checking them.
 */
export function withLazyAssertMessages(path: string, code: string): string {
  let output = "";
  let at = 0;
  new Visitor({
    ExpressionStatement: ({ expression: call }) => {
      if (call.type !== "CallExpression" || call.start < at) return;
      const { callee } = call;
      const [conditionNode, message] = call.arguments;
      if (callee.type !== "Identifier" || callee.name !== "assert") return;
      if (conditionNode === undefined || message?.type !== "TemplateLiteral") return;
      const [condition, text] = [conditionNode, message].map(({ start, end }) =>
        code.slice(start, end),
      );
      output += `${code.slice(at, call.start)}(${condition}) || assert(false, ${text})`;
      at = call.end;
    },
  }).visit(parseSync(path, code).program);
  return output + code.slice(at);
}
