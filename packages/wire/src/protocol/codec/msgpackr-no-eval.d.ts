/** The build of msgpackr that never calls `new Function`. The package ships no types for this entry point. */
declare module "msgpackr/index-no-eval" {
  export { Packr, RESERVE_START_SPACE, REUSE_BUFFER_MODE, Unpackr } from "msgpackr";
}
