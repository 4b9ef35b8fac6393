export { askNode, type NodeCaller, surveyNode, type SurveyedNode } from "./ask-node.ts";
export { initCluster, type InitOptions, type InitResult } from "./init-cluster.ts";
export { InitError } from "./init-error.ts";
export { isRestoredFrom, originOf } from "./planned-origin.ts";
export { type UploadProgress, type UploadSource } from "./backup-upload.ts";
export { restoreCluster, type RestoreOptions, type RestoreResult } from "./restore-cluster.ts";
export { refuseForMemory } from "./restore-memory.ts";
export { type OpenedBackup, openBackup } from "./open-backup.ts";
