//! Two tests share nothing but the working directory.

#[test]
fn is_in_the_package() {
    assert!(std::env::current_dir().unwrap().parent().is_some());
}

#[test]
fn visits_the_root() {
    let before = std::env::current_dir().unwrap();
    std::env::set_current_dir("/").unwrap();
    std::env::set_current_dir(before).unwrap();
}
