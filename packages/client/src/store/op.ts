export { deleteRange, list, put, txn } from "./operations.ts";
export { increment } from "./increment.ts";
