//! A table of strings for the benchmark's results, which is printed as aligned plain text or as Markdown.

/// A table with named columns. All columns are right-aligned, except for the first and that of the targets.
pub(crate) struct Table {
    columns: &'static [&'static str],
    rows: Vec<Vec<String>>,
}

/// The name of the column that lists the targets and whether they are met.
pub(crate) const TARGET: &str = "target";

impl Table {
    /// A table without rows.
    pub(crate) fn new(columns: &'static [&'static str]) -> Self {
        Table { columns, rows: Vec::new() }
    }

    /// Adds a row; it has a text for each column.
    pub(crate) fn push(&mut self, row: Vec<String>) {
        self.rows.push(row);
    }

    /// Whether it has no rows.
    pub(crate) fn is_empty(&self) -> bool {
        self.rows.is_empty()
    }

    /// Formats the table as text, aligned with spaces.
    pub(crate) fn text(&self) -> String {
        let head: Vec<String> = self.columns.iter().map(ToString::to_string).collect();
        let width = |column: usize| {
            let texts = self.rows.iter().chain([&head]).map(|row| row[column].chars().count());
            texts.max().unwrap_or(0)
        };
        let widths: Vec<usize> = (0..self.columns.len()).map(width).collect();
        let line = |row: &Vec<String>| {
            let cell = |(column, text): (usize, &String)| match self.is_number(column) {
                true => format!("{text:>width$}", width = widths[column]),
                false => format!("{text:<width$}", width = widths[column]),
            };
            let cells: Vec<String> = row.iter().enumerate().map(cell).collect();
            cells.join("  ").trim_end().to_owned() + "\n"
        };
        [&head].into_iter().chain(&self.rows).map(line).collect()
    }

    /// Formats the table as Markdown.
    pub(crate) fn markdown(&self) -> String {
        let rule = |column| if self.is_number(column) { "---:" } else { "---" };
        let rules: Vec<&str> = (0..self.columns.len()).map(rule).collect();
        let mut out = format!("| {} |\n| {} |\n", self.columns.join(" | "), rules.join(" | "));
        for row in &self.rows {
            out += &format!("| {} |\n", row.join(" | "));
        }
        out
    }

    fn is_number(&self, column: usize) -> bool {
        column > 0 && self.columns[column] != TARGET
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn both_forms() {
        let mut table = Table::new(&["who", "ns", TARGET]);
        table.push(["ours", "9", "met"].map(str::to_owned).to_vec());
        assert_eq!(table.text(), "who   ns  target\nours   9  met\n");
        assert_eq!(table.markdown(), "| who | ns | target |\n| --- | ---: | --- |\n| ours | 9 | met |\n");
    }
}
