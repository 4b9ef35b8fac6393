import { BackupPadder } from "@quorate/wire/backup";
import type { Backend } from "../../backend.ts";
import type { Handler } from "../../rpc.ts";

/** Streams a backup in Quorate's format, padded so that `etcdctl snapshot save` keeps it. */
export function snapshot(backend: Backend): Handler<"Snapshot"> {
  const { service, clock } = backend.parts;
  return async (_request, call, responses) => {
    // The stream belongs to the user, and so outlasts the token.
    const sender = backend.senderOf(call);
    const open = { type: "OpenBackup", requestId: 0, isStale: false } as const;
    const { handle, estimatedBytes } = await sender.send(open, call);
    const padder = new BackupPadder();
    let wake = (): void => undefined;
    responses.onDrain(() => wake());
    call.onEnd(() => wake());
    try {
      for (let sentBytes = 0; !call.isEnded;) {
        const { data, isLast } = await sender.send(
          { type: "ReadBackup", requestId: 0, handle },
          call,
        );
        const blob = padder.pass(data);
        sentBytes += blob.length;
        // Only an estimate, but clients may take 0 for the end.
        const remainingBytes = Math.max(1, estimatedBytes - sentBytes);
        responses.send({ header: backend.header(), remainingBytes, blob });
        if (isLast) break;
        await new Promise<void>((resolve) => {
          if (responses.isWritable || call.isEnded) clock.soon(resolve);
          else wake = resolve;
        });
      }
      responses.send({ header: backend.header(), blob: padder.finish() });
    } finally {
      // An etcd client never confirms that it has stored the file.
      const close = { type: "CloseBackup", requestId: 0, handle, isSaved: false } as const;
      service.handle(close, sender.context, () => undefined);
    }
  };
}
