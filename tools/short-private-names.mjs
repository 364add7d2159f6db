/**
 * Gives the private members of classes short names in the bundles for browsers, which a page's own bundler can't do.
 * The plugin marks them with a `$`, and esbuild's `mangleProps` renames what is marked.
 */
import { readFileSync } from 'node:fs'

export const markedName = /\$$/

/** Only the console.log of Node.js calls these methods, so the plugin leaves them out. */
const inspectMethod = /^ {2}\[inspect\]\([^]*?^ {2}\}\n/gm

/** @type {import('esbuild').Plugin} */
export const markPrivateNames = {
  name: 'mark-private-names',
  setup(setup) {
    setup.onLoad({ filter: /\.ts$/ }, ({ path }) => ({
      contents: withShortNames(readFileSync(path, 'utf8')),
      loader: 'ts',
    }))
  },
}

/**
 * Does the plugin's work for another plugin that loads a file.
 * @param {string} source one file
 * @returns {string}
 */
export function withShortNames(source) {
  return source
    .replace(inspectMethod, '')
    .replace(/^(?:export )?class [^]*?^\}/gm, (one) => withoutSetFields(withMarks(one)))
}

/**
 * A field that the constructor always sets needs no declaration at run time.
 * @param {string} source one class
 * @returns {string}
 */
function withoutSetFields(source) {
  const constructor = /^ {2}constructor\([^]*?^ {2}\}/m.exec(source)?.[0] ?? ''
  const bareField = /^ {2}(?:private )?(?:readonly )?([\w$]+): [^=\n]*[\w>\]]\n(?! {3})/gm
  return source.replace(bareField, (line, name) => (constructor.includes(`\n    this.${name} = `) ? '' : line))
}

/**
 * Leaves a member alone if the class may reach it in another way than `this.name` or `{ name } = this`.
 * @param {string} source one class
 * @returns {string}
 */
function withMarks(source) {
  const declared = /(?<=^ {2}private (?:readonly |async )?)(?!constructor\b)\w+(?=[:?(<]| =)/gm
  const destructured = /(?<=(?:const|let) \{)[\w\s,:]+(?=\} = this\b(?!\.))/g
  if (source.match(destructured)?.length !== source.match(/\} = this\b(?!\.)/g)?.length) return source
  const isOfOthers = (name) => new RegExp(String.raw`(?<!\bthis)\.${name}\b`).test(source)
  const names = (source.match(declared) ?? []).filter((name) => !isOfOthers(name))
  // Classes share their short names, which compresses better. A subclass must not take those of its base.
  const isSubclass = /^[^{]*\bextends\b/.test(source)
  const mark = (name) => (names.includes(name) ? `${isSubclass ? name : `_${names.indexOf(name)}`}$` : name)
  const markList = (list) => list.replace(/(\w+)(?:: (\w+))?/g, (_, name, local = name) => `${mark(name)}: ${local}`)
  return source
    .replace(declared, mark)
    .replace(/(?<=\bthis\.)\w+/g, mark)
    .replace(destructured, markList)
}
