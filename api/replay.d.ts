export * from "./replay.cjs";
