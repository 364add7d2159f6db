/**
 * Rewrites the patterns of a JSON Schema for JavaScript's Unicode mode, which the validator uses. Java, Python and
 * plain JavaScript allow more.
 * Runs on: the schemas worker, clients, browsers. Touches: nothing.
 */

/** A quotation, an escape, a count such as {2,3}, a class, or one character. */
const patternTokens = /\\Q.*?(?:\\E|$)|\\[pPu]\{[^}]*\}|\\.|\{\d+(?:,\d*)?\}|\[(?:\\.|[^\]\\])*\]|./gs
const classTokens = /\\[pPu]\{[^}]*\}|\\.|./gs
const anchors: Readonly<Record<string, string>> = { '\\A': '^', '\\z': '$', '\\Z': '(?=\\n?$)' }
/** Java's names for sets of ASCII characters. */
const namedSets: Readonly<Record<string, string>> = {
  '\\p{Alnum}': 'a-zA-Z0-9',
  '\\p{Digit}': '0-9',
  '\\p{XDigit}': '0-9a-fA-F',
  '\\p{Punct}': '!-\\/:-@\\[-`\\{-~',
  '\\p{Graph}': '!-~',
  '\\p{Print}': ' -~',
  '\\p{Blank}': ' \\t',
  '\\p{Space}': ' \\t-\\r',
  '\\p{Cntrl}': '\\x00-\\x1f\\x7f',
}

/** What it can't translate stays invalid, so that no value is checked against another meaning. */
export function unicodePattern(written: string): string {
  const pattern = written.replace(/\\(.)/gs, (escape: string, character: string) =>
    /[-_ !"#%&',:;<=>@`~]/.test(character) ? `\\x${character.charCodeAt(0).toString(16)}` : escape,
  )
  if (isPattern(pattern)) return pattern
  // Java and POSIX end these classes at a later `]` than JavaScript does.
  if (written.match(patternTokens)!.some((token) => /^\[(\^?[[\]]|.*(&&\[|\[:))/s.test(token))) return pattern
  return written.replace(patternTokens, (token) => {
    if (token.startsWith('\\Q')) return token.replace(/^\\Q|\\E$/g, '').replace(/[$(-+./?[-^{-}]/g, '\\$&')
    if (token.startsWith('[') && token.length > 1) return unicodeClass(token)
    if (Object.hasOwn(namedSets, token)) return `[${namedSets[token]}]`
    return /^[\]{}]$/.test(token) ? `\\${token}` : (anchors[token] ?? unicodeEscape(token))
  })
}

export function isPattern(pattern: string): boolean {
  try {
    return new RegExp(pattern, 'u').unicode
  } catch {
    return false
  }
}

/** Whether it is valid apart from what only Java or Python have: flags, possessive counts, and more kinds of groups. */
export function isForeignPattern(pattern: string): boolean {
  const plain = pattern
    .replace(/\\[pP]\{\w[\w=]*\}|\\[a-zA-Z]|\\./gs, (escape) => (/^\\[pPhHvVRXGeaAzZ]/.test(escape) ? '\\x00' : escape))
    .replace(/\(\?[a-zA-Z-]+\)/g, '')
    .replace(/\(\?(?:[a-zA-Z-]+:|>|P<\w+>)/g, '(')
    .replace(/([*+?}])\+/g, '$1')
  try {
    return RegExp(plain) instanceof RegExp
  } catch {
    return false
  }
}

/** A dash beside a set, as in `[\w-.]`, is a character. */
function unicodeClass(written: string): string {
  const tokens = written.slice(1, -1).match(classTokens) ?? []
  const isSet = (token = ''): boolean => /^\\[dDsSwWpP]/.test(token)
  const parts = tokens.map((token, index) =>
    token === '-' && (isSet(tokens[index - 1]) || isSet(tokens[index + 1]))
      ? '\\-'
      : (namedSets[token] ?? unicodeEscape(token)),
  )
  return `[${parts.join('')}]`
}

function unicodeEscape(token: string): string {
  if (!/^\\[^a-zA-Z\d]$/.test(token)) return token.replace(/^(\\[pP]\{)Is(?=[A-Z][a-z]?\})/, '$1')
  return `\\u${token.charCodeAt(1).toString(16).padStart(4, '0')}`
}
