export { deleteRange, list, put, txn } from "./operations.ts";
