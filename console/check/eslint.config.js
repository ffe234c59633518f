import js from "@eslint/js";
import imports from "eslint-plugin-import-x";
import globals from "globals";

export default [js.configs.recommended, {
  languageOptions: { globals: globals.browser, ecmaVersion: 2023, sourceType: "module" },
  plugins: { "import-x": imports },
  rules: { eqeqeq: "error", "no-var": "error", "prefer-const": "error", "no-implied-eval": "error", "no-new-func": "error",
    "import-x/no-cycle": "error", "import-x/no-unassigned-import": "error" }, // no-cycle does not follow an import without names
}];
