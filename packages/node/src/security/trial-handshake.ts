import { duplexPair } from "node:stream";
import type { TlsCredentials } from "./tls-identity.ts";

/**
 * Connects a node to itself in memory, to learn whether peers with the same CAs would accept it as a
 * server and as a client. Returns null if so, and otherwise OpenSSL's code for the reason.
 */
export async function trialHandshake(credentials: TlsCredentials): Promise<string | null> {
  const tls = process.getBuiltinModule("node:tls");
  const options = { ...credentials, minVersion: "TLSv1.3" } as const;
  const [clientEnd, serverEnd] = duplexPair();
  try {
    return await new Promise((resolve, reject) => {
      const server = tls.createServer({ ...options, requestCert: true, rejectUnauthorized: false });
      server.on("tlsClientError", reject);
      server.on("secureConnection", (socket) => {
        socket.on("error", reject);
        resolve(socket.authorized ? null : String(socket.authorizationError));
      });
      // Peers check the certificate's URI, and never a host name.
      const checkServerIdentity = (): undefined => undefined;
      tls.connect({ ...options, socket: clientEnd, checkServerIdentity }).on("error", reject);
      server.emit("connection", serverEnd);
    });
  } catch (error) {
    return (error as NodeJS.ErrnoException).code ?? "UNKNOWN";
  } finally {
    clientEnd.destroy();
    serverEnd.destroy();
  }
}
