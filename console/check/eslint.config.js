import js from "@eslint/js";
import imports from "eslint-plugin-import";
import globals from "globals";

export default [js.configs.recommended, {
  languageOptions: { globals: globals.browser, ecmaVersion: 2023, sourceType: "module" },
  plugins: { import: imports },
  rules: { eqeqeq: "error", "no-var": "error", "prefer-const": "error", "no-implied-eval": "error", "no-new-func": "error",
    "import/no-cycle": "error", "import/no-unassigned-import": "error" }, // no-cycle does not follow an import without names
}];
