fn main() {
    secrets::login();
}
