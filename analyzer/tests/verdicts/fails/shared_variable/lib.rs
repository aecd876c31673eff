//! Two tests share nothing but an environment variable.

pub fn region() -> String {
    std::env::var("REGION").unwrap_or("home".into())
}

#[test]
fn has_default() {
    assert_eq!(region(), "home");
}

#[test]
fn is_configurable() {
    std::env::set_var("REGION", "away");
    let found = region();
    std::env::remove_var("REGION");
    assert_eq!(found, "away");
}
