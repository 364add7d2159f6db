/**
 * Page-aligned shared memory, so that a file can be written from it without going through the page cache.
 * Runs on: the main thread of a broker, once for each shard. Touches: memory.
 * The allocator decides where a SharedArrayBuffer begins, but WebAssembly memory is always page-aligned.
 */
// Programs outside the core include this file by import only, and would not find the declarations.
// oxlint-disable-next-line typescript/triple-slash-reference
/// <reference path="../../webassembly.d.ts" />

const pageBytes = 65_536

/** Falls back to unaligned memory if the size is not a multiple of 64 KiB, or if WebAssembly cannot allocate it. */
export function pageAlignedMemory(sizeBytes: number): SharedArrayBuffer {
  if (sizeBytes % pageBytes !== 0) return new SharedArrayBuffer(sizeBytes)
  const pages = sizeBytes / pageBytes
  try {
    const { buffer } = new WebAssembly.Memory({ initial: pages, maximum: pages, shared: true })
    return buffer as unknown as SharedArrayBuffer
  } catch {
    return new SharedArrayBuffer(sizeBytes)
  }
}
