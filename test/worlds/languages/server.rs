// The server of store.mjs.
use std::io::{Read, Result, Write};
use std::net::{TcpListener, TcpStream};
use std::sync::atomic::{AtomicBool, Ordering};
use std::{env, fs, process, thread};

const SIGTERM: i32 = 15;
static HAS_MISBEHAVED: AtomicBool = AtomicBool::new(false);

unsafe extern "C" {
    fn signal(number: i32, handler: extern "C" fn(i32)) -> usize;
}

fn word(position: usize) -> String {
    env::args().nth(position).unwrap()
}

fn misbehave() {
    let missing: Option<()> = None;
    match word(6).as_str() {
        "runtime" => missing.unwrap(),
        "twin" => missing.unwrap(),
        "raised" => panic!("the index is behind"),
        "assertion" => assert!(missing.is_some()),
        "torn" => fs::write("/data/empty", "").and_then(|_| fs::File::open("/data/empty")?.read_exact(&mut [0])).unwrap(),
        _ => closed_connection().and_then(|mut it| it.read_exact(&mut [0])).unwrap(),
    }
}

fn closed_connection() -> Result<TcpStream> {
    let peer = TcpListener::bind("127.0.0.1:0")?;
    let connection = TcpStream::connect(peer.local_addr()?);
    peer.accept().and(connection)
}

fn reach(now: &str) {
    if word(5) != now || HAS_MISBEHAVED.swap(true, Ordering::SeqCst) {
        return;
    }
    match word(4).as_str() {
        "child" => drop(process::Command::new(word(0)).args(["", "", "", "alone", now, &word(6)]).status()),
        "thread" => drop(thread::spawn(misbehave).join()),
        _ => misbehave(),
    }
}

extern "C" fn stop(_: i32) {
    reach("stop");
    process::exit(0)
}

fn serve(mut connection: TcpStream, file: &mut fs::File) -> Result<()> {
    let mut record = Vec::new();
    connection.read_to_end(&mut record)?;
    if let Err(error) = file.write_all(&record).and_then(|_| file.sync_all()) {
        reach("fault");
        return Err(error);
    }
    connection.write_all((fs::read_to_string(word(3))? + ".").as_bytes())
}

fn main() -> Result<()> {
    if word(4) == "alone" {
        misbehave();
    }
    println!("loaded the index");
    if fs::metadata(word(3)).is_ok() {
        reach("start");
    }
    let mut file = fs::OpenOptions::new().create(true).append(true).open(word(3))?;
    unsafe { signal(SIGTERM, stop) };
    for connection in TcpListener::bind(format!("{}:{}", word(1), word(2)))?.incoming() {
        serve(connection?, &mut file).unwrap_or_else(|error| eprintln!("error: {error}"));
    }
    Ok(())
}
