/**
 * Splits a JSON object into the texts of its members, so that no number loses a digit.
 * Runs on: main. Touches: nothing.
 */

/** The names keep their quotes. Anything but an object has no members. */
export function membersOf(json: string): Map<string, string> {
  const members = new Map<string, string>()
  if (json[0] !== '{') return members
  let [depth, start, name] = [0, 1, '']
  for (let index = 0; index < json.length; index++) {
    const char = json[index]
    if (char === '"') {
      for (index++; index < json.length && json[index] !== '"'; index++) if (json[index] === '\\') index++
    } else if (char === '{' || char === '[') {
      depth++
    } else if (depth === 1 && char === ':') {
      name = json.slice(start, index).trim()
      start = index + 1
    } else if (depth === 1 && (char === ',' || char === '}')) {
      if (name !== '') members.set(name, json.slice(start, index).trim())
      start = index + 1
    } else if (char === '}' || char === ']') {
      depth--
    }
  }
  return members
}

export function objectOf(members: Iterable<readonly [string, string]>): string {
  return `{${Array.from(members, ([name, value]) => `${name}:${value}`).join()}}`
}
