/** Our own lint rules, loaded by .oxlintrc.json. */
import { layers } from "./layers.mjs";
import { shortArrow, shortIf } from "./one-line.mjs";

export default {
  meta: { name: "quorate" },
  rules: { layers, "short-if": shortIf, "short-arrow": shortArrow },
};
