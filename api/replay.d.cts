export declare function assertReplay(
  path: string,
  { sameOutputs }: { readonly sameOutputs: boolean },
): Promise<void>;
