/**
 * Asks Linux to back memory with pages of 2 MiB, if the optional package koffi is there.
 * Runs on: shard worker. Touches: how that memory is mapped, never its contents.
 *
 * A direct write hands the drive one piece for each page. Fewer pieces make large writes faster (decision 18).
 */
import { libcFunction } from './libc.js'

export const hugePageBytes = 2 << 20
const madviseHugePage = 14

/** `bytes` must begin at a page. It affects the pages that are first touched afterwards, and the others over time. */
export function adviseHugePages(bytes: Uint8Array): void {
  libcFunction('int madvise(void*, size_t, int)')?.call(bytes, bytes.length, madviseHugePage)
}
