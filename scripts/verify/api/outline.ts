/** Reduces a declaration to what a caller sees: signatures, comments and the types that they name. */
import type { ESTree } from "rolldown/utils";
import type { Declaration, Module } from "./modules.ts";

export interface Signature {
  readonly code: string;
  /** The TSDoc comment, without its comment markers. */
  readonly comment: string;
  /** The declarations that the code names. */
  readonly uses: readonly Declaration[];
}

export interface Member extends Signature {
  readonly name: string;
  readonly isMethod: boolean;
}

export interface Outline extends Signature {
  readonly kind: "class" | "function" | "constant" | "type";
  readonly members: readonly Member[];
}

type MemberNode = ESTree.ClassElement | ESTree.TSSignature;

/** @param isConstructible false for a class of which applications get only the type. */
export function createOutline(
  { module, node, start }: Declaration,
  isConstructible: boolean,
): Outline {
  const head = (end: number, prefix = ""): Signature => {
    const signature = signatureOf(module, node, end);
    return { ...signature, code: `${prefix}${signature.code}`, comment: commentAt(module, start) };
  };
  switch (node.type) {
    case "VariableDeclarator":
      return {
        kind: "constant",
        members: [],
        ...head(node.id.typeAnnotation?.end ?? node.end, "const "),
      };
    case "TSTypeAliasDeclaration":
      return { kind: "type", members: [], ...head(node.end) };
    case "TSInterfaceDeclaration": {
      const signature = head(node.body.start);
      const schema = signature.uses.find((used) => used.node.type === "VariableDeclarator");
      if (schema === undefined || !signature.code.includes(" extends t.")) {
        return { kind: "type", members: membersOf(module, node.body.body), ...signature };
      }
      return { kind: "type", members: fieldsOf(schema.module, schema.node), ...head(node.id.end) };
    }
    case "ClassDeclaration":
    case "ClassExpression": {
      const shown = node.body.body.filter(
        (member) => isConstructible || !("kind" in member) || member.kind !== "constructor",
      );
      return { kind: "class", members: membersOf(module, shown), ...head(node.body.start) };
    }
    default:
      return { kind: "function", members: [], ...head(node.body?.start ?? node.end) };
  }
}

/** The fields of the first schema (wire's codec/schema.ts) inside `node`. */
export function fieldsOf(module: Module, node: ESTree.Span): Member[] {
  const schema = descendantsBefore(node, node.end).find((part) => part.type === "ObjectExpression");
  return (schema?.properties ?? []).flatMap((property) => {
    const { start, end } = property.type === "Property" ? property.key : property.argument;
    const name = module.text.slice(start, end);
    const shared = property.type === "Property" ? null : module.lookUp(name);
    if (shared !== null) return fieldsOf(shared.module, shared.node);
    return { name, code: name, comment: commentAt(module, start), isMethod: false, uses: [] };
  });
}

/** Overloads become one member, without the signature of their implementation. */
function membersOf(module: Module, nodes: readonly MemberNode[]): Member[] {
  const members = new Map<string, Member>();
  for (const node of nodes) {
    if (!isPublic(node)) continue;
    const name = module.text.slice(node.key.start, node.key.end);
    const earlier = members.get(name);
    const hasBody = node.type === "MethodDefinition" && node.value.body !== null;
    if (earlier !== undefined && hasBody) continue;
    const { code, uses } = signatureOf(module, node, signatureEnd(node));
    members.set(name, {
      name,
      isMethod: "kind" in node && node.kind !== "get",
      code: earlier === undefined ? code : `${earlier.code}\n${code}`,
      comment: `${earlier?.comment ?? ""}\n\n${commentAt(module, node.start)}`.trim(),
      uses: [...(earlier?.uses ?? []), ...uses],
    });
  }
  return [...members.values()];
}

function signatureEnd(node: MemberNode): number {
  if (node.type === "MethodDefinition") return node.value.body?.start ?? node.end;
  return node.type === "PropertyDefinition" ? (node.typeAnnotation?.end ?? node.end) : node.end;
}

function isPublic(node: MemberNode): node is Extract<MemberNode, { key: unknown }> {
  return "key" in node && node.key.type !== "PrivateIdentifier";
}

/** The source of `node` up to `end`. A parameter with a default becomes an optional one. */
function signatureOf(module: Module, node: ESTree.Span, end: number): Omit<Signature, "comment"> {
  const { text } = module;
  let code = text.slice(node.start, end);
  const uses: Declaration[] = [];
  for (const part of descendantsBefore(node, end)) {
    const name = namedType(part);
    const used = name?.type === "Identifier" ? module.lookUp(name.name) : null;
    if (used !== null) uses.push(used);
    if (part.type !== "AssignmentPattern") continue;
    const optional = text.slice(part.left.start, part.left.end).replace(":", "?:");
    code = code.replace(text.slice(part.start, part.end), () => optional);
  }
  const indent = " ".repeat(node.start - text.lastIndexOf("\n", node.start) - 1);
  // What precedes a top-level declaration is `export`, not indentation.
  if (text.endsWith(`\n${indent}`, node.start)) code = code.replaceAll(`\n${indent}`, "\n");
  return { code: code.replace(/^(?:override |async )+/u, "").replace(/;?\s*$/u, ""), uses };
}

function namedType(node: ESTree.Node): ESTree.Node | null {
  switch (node.type) {
    case "TSTypeReference":
      return node.typeName;
    case "TSTypeQuery":
      return node.exprName;
    case "TSInterfaceHeritage":
    case "TSClassImplements":
      return node.expression;
    case "ClassDeclaration":
      return node.superClass;
    default:
      return null;
  }
}

/** The node and its descendants that start before `end`. */
function descendantsBefore(value: unknown, end: number): ESTree.Node[] {
  if (typeof value !== "object" || value === null) return [];
  if (Array.isArray(value)) return value.flatMap((item) => descendantsBefore(item, end));
  const node = value as ESTree.Node;
  return node.start >= end ? [] : [node, ...descendantsBefore(Object.values(node), end)];
}

function commentAt({ comments, text }: Module, start: number): string {
  const comment = comments.findLast(({ end }) => end <= start);
  if (comment?.value.startsWith("*") !== true) return "";
  // A comment that is followed by an empty line describes the file.
  if (!/^\n? *$/u.test(text.slice(comment.end, start))) return "";
  return comment.value.replace(/^ *\* ?/gmu, "").trim();
}
