// Crashes in the way that its argument names.
use std::hint::black_box;

#[inline(never)]
fn panics() -> u8 {
    black_box(None::<u8>).unwrap()
}

#[inline(never)]
fn reads() -> u8 {
    unsafe { std::ptr::read_volatile(black_box(8 as *const u8)) }
}

#[inline(never)]
fn recurses() -> u8 {
    if black_box(true) { black_box(recurses()) } else { 0 }
}

fn main() {
    black_box(match std::env::args().nth(1).unwrap().as_str() {
        "panics" => panics(),
        "reads" => reads(),
        _ => recurses(),
    });
}
