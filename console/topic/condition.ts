/**
 * Adds a condition to the filter that the user has typed.
 * Runs on: browsers. Touches: nothing.
 */

/**
 * Matches syntax that only expressions have. The broker decides what a filter is, but plain words rarely look like
 * this.
 */
const expression = /==|!=|&&|\|\||[<>(]|(?<![\w.])(?:value|headers|key|text)\s*[.[]/
const wordPattern = /(?<!\S)"([^"]+)"(?!\S)|\S+/g

/** Plain words such as `alice` become an expression too, because both they and the condition must hold. */
export function withCondition(filter: string, condition: string): string {
  const text = filter.trim()
  if (text === '') return condition
  if (expression.test(text.replace(/"[^"]*"/g, '""'))) {
    return `${text.includes('||') ? `(${text})` : text} && ${condition}`
  }
  const words = Array.from(text.matchAll(wordPattern), ([word, phrase]) =>
    JSON.stringify((phrase ?? word).toLowerCase()),
  )
  const conditions = words.map((word) => `(text.lowerAscii().contains(${word}) || key.lowerAscii().contains(${word}))`)
  return [...conditions, condition].join(' && ')
}
