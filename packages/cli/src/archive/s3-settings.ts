import type { Environment } from "../shell/environment.ts";
import { environmentValue } from "../shell/environment.ts";
import { CommandError } from "../shell/errors.ts";
import { credentialsFromVariables, type S3Credentials } from "./s3-credentials.ts";
import { proxyFor } from "./web-proxy.ts";

interface S3Location {
  readonly bucket: string;
  /** Empty, or ends with a slash. */
  readonly prefix: string;
}

export interface S3Settings extends S3Location {
  /** The URL of the bucket, without a final slash. */
  readonly bucketUrl: string;
  readonly proxy: URL | null;
  readonly region: string;
  readonly credentials: S3Credentials;
}

/** @throws CommandError `usage` unless the text is `s3://BUCKET` or `s3://BUCKET/PREFIX`. */
function parseS3Location(text: string): S3Location {
  const [, bucket, path = ""] = /^s3:\/\/([a-z\d][\w.-]+[a-z\d])(\/.*)?$/iu.exec(text) ?? [];
  const parts = path.split("/").filter((part) => part !== "");
  // Reject "." and "..": URL normalization would resolve them, and so change the prefix.
  if (bucket === undefined || parts.includes(".") || parts.includes("..")) {
    throw new CommandError("usage", "the archive must be a directory or s3://BUCKET/PREFIX", {
      why: ["another server than Amazon's is named by AWS_ENDPOINT_URL"],
      try: ["/mnt/backups/quorate", "s3://backups/quorate"],
    });
  }
  return { bucket, prefix: parts.map((part) => `${part}/`).join("") };
}

/** Reads the settings from the `AWS_*` environment variables. Without keys there, `credentials` is null. */
export function readS3Settings(
  archiveUrl: string,
  environment: Environment,
): Omit<S3Settings, "credentials"> & { readonly credentials: S3Credentials | null } {
  const location = parseS3Location(archiveUrl);
  const readVariable = (variable: string, parse = parseSecret): string | null =>
    environmentValue(environment, variable, parse);
  const region =
    readVariable("AWS_REGION", parseRegion) ??
    readVariable("AWS_DEFAULT_REGION", parseRegion) ??
    "us-east-1";
  const endpoint =
    readVariable("AWS_ENDPOINT_URL_S3", parseEndpoint) ??
    readVariable("AWS_ENDPOINT_URL", parseEndpoint);
  const accessKeyId = readVariable("AWS_ACCESS_KEY_ID");
  const secretAccessKey = readVariable("AWS_SECRET_ACCESS_KEY");
  const sessionToken = readVariable("AWS_SESSION_TOKEN") ?? undefined;
  if ((accessKeyId === null) !== (secretAccessKey === null)) {
    throw new CommandError("usage", "AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY go together", {
      try: ["set both, or neither for a profile or a role"],
    });
  }
  const bucketUrl =
    endpoint === null ? amazonUrl(location.bucket, region) : `${endpoint}/${location.bucket}`;
  return {
    ...location,
    region,
    bucketUrl,
    proxy: proxyFor(new URL(bucketUrl), environment),
    credentials:
      accessKeyId === null || secretAccessKey === null
        ? null
        : credentialsFromVariables({ accessKeyId, secretAccessKey, sessionToken }),
  };
}

function amazonUrl(bucket: string, region: string): string {
  const host = `s3.${region}.amazonaws.com${region.startsWith("cn-") ? ".cn" : ""}`;
  // A bucket name with dots goes in the path, because Amazon's wildcard certificate would not cover
  // it as a subdomain.
  return /^[a-z\d-]+$/u.test(bucket) ? `https://${bucket}.${host}` : `https://${host}/${bucket}`;
}

function parseSecret(text: string): string {
  if (/^[ -~]+$/u.test(text)) return text;
  throw new CommandError("usage", "it must be one line of ASCII");
}

function parseRegion(text: string): string {
  if (/^[\w-]+$/u.test(text)) return text;
  throw new CommandError("usage", `"${text}" is not a region, such as eu-west-1`);
}

function parseEndpoint(text: string): string {
  const url = URL.parse(text);
  if (url !== null && /^https?:$/u.test(url.protocol) && url.href === url.origin + url.pathname) {
    return url.href.replace(/\/+$/u, "");
  }
  // The error does not repeat the text, which may contain a password.
  throw new CommandError("usage", "it must be a plain URL, such as https://s3.example:9000");
}
