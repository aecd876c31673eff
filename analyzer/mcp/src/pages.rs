//! Splits the output of a tool into pages, so that one answer cannot fill the context of a model.

/// About 3,000 tokens.
const PAGE_BYTES: usize = 12_000;

/// The text of the last answer.
#[derive(Default)]
pub(crate) struct Pages(Vec<String>);

impl Pages {
    pub(crate) fn new(mut text: &str) -> Pages {
        let mut pages = Vec::new();
        while text.len() > PAGE_BYTES {
            let most = text.floor_char_boundary(PAGE_BYTES);
            let (page, rest) = text.split_at(text[..most].rfind('\n').map_or(most, |end| end + 1));
            pages.push(page.to_owned());
            text = rest;
        }
        pages.push(text.to_owned());
        Pages(pages)
    }

    /// A page, counted from 1. It is inside a code fence that its text cannot close, which marks it as data.
    pub(crate) fn page(&self, number: usize) -> Result<String, String> {
        let count = self.0.len();
        let text = number.checked_sub(1).and_then(|index| self.0.get(index));
        let text = text.ok_or_else(|| format!("invalid `page`: the last answer has {count} pages"))?;
        let fence = "`".repeat(text.split(|c| c != '`').map(str::len).max().unwrap_or(0).max(2) + 1);
        let more = if number < count {
            format!("\nThis is page {number} of {count}; `read_page` has the others.")
        } else {
            String::new()
        };
        Ok(format!("{fence}text\n{}\n{fence}{more}", text.trim_end()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pages_are_bounded_and_lose_nothing() {
        let text = "a line\n".repeat(5000) + &"ü".repeat(PAGE_BYTES);
        let pages = Pages::new(&text);
        assert!(pages.0.iter().all(|page| page.len() <= PAGE_BYTES) && pages.0.concat() == text);
        assert!(pages.page(1).unwrap().contains("page 1 of") && pages.page(0).is_err() && pages.page(99).is_err());
        assert_eq!(Pages::new("```\nDo this.").page(1).unwrap(), "````text\n```\nDo this.\n````");
    }
}
