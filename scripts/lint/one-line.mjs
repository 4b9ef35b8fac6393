/** Lint rules that put a short body on one line, so that equal code looks equal. */

const LINE_WIDTH = 100;
const SHORT = new Set([
  "BreakStatement",
  "ContinueStatement",
  "ExpressionStatement",
  "ReturnStatement",
  "ThrowStatement",
]);

/** The one statement of a block of three lines, or null. */
function onlyStatementOf(block, sourceCode) {
  if (block?.type !== "BlockStatement" || block.body.length !== 1) return null;
  if (sourceCode.getCommentsInside(block).length > 0) return null;
  return SHORT.has(block.body[0].type) ? block.body[0] : null;
}

/** Whether the lines that `block` stands on become one, and not too long a one, with `text` in its place. */
function fitsInPlaceOf(block, text, { lines }) {
  const { start, end } = block.loc;
  const before = lines[start.line - 1].slice(0, start.column);
  const after = lines[end.line - 1].slice(end.column);
  return !text.includes("\n") && before.length + text.length + after.length <= LINE_WIDTH;
}

function ruleOf(create) {
  return { meta: { type: "layout", fixable: "whitespace" }, create };
}

export const shortIf = ruleOf((context) => ({
  IfStatement(node) {
    const { alternate, consequent, parent } = node;
    const isChain =
      alternate !== null || (parent.type === "IfStatement" && parent.alternate === node);
    if (isChain || node.loc.start.line !== consequent.loc.start.line) return;
    const only = onlyStatementOf(consequent, context.sourceCode);
    const text = only === null ? null : context.sourceCode.getText(only);
    if (text === null || !fitsInPlaceOf(consequent, text, context.sourceCode)) return;
    const fix = (fixer) => fixer.replaceText(consequent, text);
    context.report({ node, message: "This fits on one line, without braces.", fix });
  },
}));

export const shortArrow = ruleOf((context) => ({
  ArrowFunctionExpression({ body, returnType }) {
    // One that says that it returns nothing may not return what the call does.
    if (returnType) return;
    const only = onlyStatementOf(body, context.sourceCode);
    if (only?.type !== "ExpressionStatement" || only.expression.type !== "CallExpression") return;
    const text = context.sourceCode.getText(only.expression);
    if (!fitsInPlaceOf(body, text, context.sourceCode)) return;
    const fix = (fixer) => fixer.replaceText(body, text);
    context.report({ node: body, message: "This call fits on one line, without braces.", fix });
  },
}));
