//! Runs the client as a program.

fn main() {
    secrets::login();
}
