import assert from "node:assert/strict";
import { test } from "node:test";
import { formatBytes } from "@quorate/wire/text";

test("formatBytes: sizes in binary units are rounded to a few digits, as in '10 KiB' or '1.5 GiB'", () => {
  const sizes = [0, 700, 10_240, 1000 * 1024, 1.5 * 2 ** 30, 2 ** 50];
  assert.deepEqual(
    sizes.map((size) => formatBytes(size, "binary")),
    ["0.0 KiB", "0.7 KiB", "10 KiB", "1.0 MiB", "1.5 GiB", "1024 TiB"],
  );
});

test("formatBytes: sizes in decimal units are shown with one decimal place from 1 MB upwards", () => {
  assert.deepEqual(
    [12, 800_400, 1e6, 15e6, 2.5e9].map((size) => formatBytes(size, "decimal")),
    ["12 B", "800 kB", "1.0 MB", "15.0 MB", "2.5 GB"],
  );
});

test("formatBytes: compact sizes are whole mebibytes, or gibibytes with a decimal place", () => {
  assert.deepEqual(
    [0, 70 * 2 ** 20, 1023 * 2 ** 20, 2 ** 30].map((size) => formatBytes(size, "compact")),
    ["0M", "70M", "1023M", "1.0G"],
  );
});
