//! Exports the block decoders of two libraries to JavaScript, which owns all memory beyond the module's first pages.
//!
//! # Safety
//! Each pointer and length must lie within that memory, and input and output must not overlap.
#![allow(clippy::missing_safety_doc)]

use std::slice::{from_raw_parts, from_raw_parts_mut};

/// Returns the unpacked size, or -1 if the block is damaged or too large.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn lz4(from: *const u8, size: usize, into: *mut u8, room: usize) -> isize {
    let (input, output) = unsafe { (from_raw_parts(from, size), from_raw_parts_mut(into, room)) };
    lz4_flex::block::decompress_into(input, output).map_or(-1, usize::cast_signed)
}

/// Returns the unpacked size, or -1 if the block is damaged or too large.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn snappy(from: *const u8, size: usize, into: *mut u8, room: usize) -> isize {
    let (input, output) = unsafe { (from_raw_parts(from, size), from_raw_parts_mut(into, room)) };
    let unpacked = snap::raw::Decoder::new().decompress(input, output);
    unpacked.map_or(-1, usize::cast_signed)
}

/// The checksum of lz4's frames.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn xxh32(from: *const u8, size: usize) -> u32 {
    twox_hash::XxHash32::oneshot(0, unsafe { from_raw_parts(from, size) })
}
