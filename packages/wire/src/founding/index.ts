export {
  askNode,
  type NodeCaller,
  type NodeReply,
  surveyNode,
  type SurveyedNode,
} from "./ask-node.ts";
export { initCluster, InitError, type InitOptions, type InitResult } from "./init-cluster.ts";
