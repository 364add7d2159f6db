/**
 * Reads Markdown pages as GitHub does: their prose, links and anchors.
 * Runs on: the test process. Touches: nothing.
 */

/** Returns the page without its fenced code blocks. Line numbers stay. */
export function proseOf(markdown: string): string {
  return markdown.replace(/^ *```[^]*?^ *```$/gm, (block) => block.replace(/[^\n]/g, ''))
}

/** Returns the targets of links and images, apart from those with a scheme such as `https:`. */
export function localLinksOf(markdown: string): string[] {
  const prose = proseOf(markdown).replace(/`[^`\n]*`/g, '')
  return [...prose.matchAll(/\]\((?![a-z]+:)([^)\s]+)\)/g)].map(([, target]) => target!)
}

/** Returns the anchors of the page's headings. A repeated heading gets `-1`, `-2` and so on. */
export function anchorsOf(markdown: string): Set<string> {
  const anchors = new Set<string>()
  for (const [, heading] of proseOf(markdown).matchAll(/^#{1,6} +(.*?) *$/gm)) {
    const slug = heading!
      .replace(/\[([^\]]*)\]\([^)]*\)/g, '$1')
      .toLowerCase()
      .replace(/[^\p{L}\p{N}_ -]/gu, '')
      .replaceAll(' ', '-')
    let anchor = slug
    for (let repeat = 1; anchors.has(anchor); repeat++) anchor = `${slug}-${repeat}`
    anchors.add(anchor)
  }
  return anchors
}
