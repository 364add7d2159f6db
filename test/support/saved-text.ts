/**
 * A text as editors and shells save it.
 * Runs on: the test process.
 */
const mark = '\ufeff'

export function utf16(text: string, order: 'le' | 'be'): Buffer {
  const bytes = Buffer.from(text, 'utf16le')
  return order === 'le' ? bytes : bytes.swap16()
}

export function utf32(text: string, order: 'le' | 'be'): Buffer {
  const bytes = Buffer.from(Uint32Array.from(text, (character) => character.codePointAt(0)!).buffer)
  return order === 'le' ? bytes : bytes.swap32()
}

export function savedForms(text: string): [name: string, bytes: Buffer][] {
  const windows = text.replaceAll('\n', '\r\n')
  return [
    ['UTF-8', Buffer.from(text)],
    ['CRLF', Buffer.from(windows)],
    ['UTF-8 with a mark', Buffer.from(mark + windows)],
    ['UTF-16LE with a mark', utf16(mark + windows, 'le')],
    ['UTF-16BE with a mark', utf16(mark + text, 'be')],
  ]
}

export function chunksOf(bytes: Buffer, chunkBytes: number): Buffer[] {
  const count = Math.ceil(bytes.length / chunkBytes)
  return Array.from({ length: count }, (_, index) => bytes.subarray(index * chunkBytes, (index + 1) * chunkBytes))
}
