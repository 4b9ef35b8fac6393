import { parseSync, Visitor } from "rolldown/utils";

/**
 * Turns the statement ``assert(holds, `entry ${index}`)`` into one that makes its message only where it
 * fails. A node passes dozens of them for each entry, and to print their numbers takes longer than to check them.
 */
export function withLateMessages(path: string, code: string): string {
  let done = "";
  let at = 0;
  new Visitor({
    ExpressionStatement: ({ expression: call }) => {
      if (call.type !== "CallExpression" || call.start < at) return;
      const { callee } = call;
      const [holds, message] = call.arguments;
      if (callee.type !== "Identifier" || callee.name !== "assert") return;
      if (holds === undefined || message?.type !== "TemplateLiteral") return;
      const [condition, text] = [holds, message].map(({ start, end }) => code.slice(start, end));
      done += `${code.slice(at, call.start)}(${condition}) || assert(false, ${text})`;
      at = call.end;
    },
  }).visit(parseSync(path, code).program);
  return done + code.slice(at);
}
