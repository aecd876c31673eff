//! Works out what a `dprintf!` call evaluates, records and shows.
//!
//! The trace stores the template once and the values separately, by name, so that a log line is formatted only when it
//! is read. Every placeholder in that template therefore gets a name.
//!
//! The message that is shown while the program runs is made of the same values, so each is formatted only once.

use proc_macro::{Ident, Span, TokenTree};

use crate::call::Argument;
use crate::template::{Piece, Place};
use crate::tokens::{Failure, Tokens, captured, format_args, group, list, literal_at, plain, punct, word};

/// The most values that a record can have.
const MAX_VALUES: usize = 12;

/// The name of the value with which a line states its own term.
const TERM: &str = "term";

/// A line whose expansion is being built.
pub(crate) struct Line {
    /// The call's arguments, followed by the variables that its template captures.
    sources: Vec<Argument>,
    /// The positions of the sources that the template uses.
    used: Vec<usize>,
    /// That of the template.
    span: Span,
}

/// A value, in one format.
struct Value {
    name: String,
    /// How it is formatted if it is no number, boolean or string.
    format: String,
    /// A reference to it.
    expression: Tokens,
}

/// The values of a template, and the template in terms of those.
#[derive(Default)]
struct Placeholders {
    /// It refers to the values by name, for the trace.
    template: String,
    /// It refers to them by position, for `format_args!`.
    numbered: String,
    values: Vec<Value>,
}

impl Line {
    pub(crate) fn new(arguments: Vec<Argument>, span: Span) -> Line {
        Line { sources: arguments, used: Vec::new(), span }
    }

    /// Returns the arguments of `peerscope::__line!`, from the template on.
    pub(crate) fn expand(mut self, pieces: &[Piece]) -> Result<Tokens, Failure> {
        let Placeholders { mut template, numbered, mut values } = self.placeholders(pieces)?;
        let span = self.span;
        let shown = values.len();
        values.extend(self.fields()?);
        let place_of_term = values.iter().position(|value| value.name == TERM);

        let mut message = vec![literal_at(&numbered, span)];
        message.extend((0..shown).flat_map(|place| next_argument(variable("value", place))));

        let record = |name: &str, expression: Tokens| group(vec![literal_at(name, span), group(expression)]);
        let record_value = |place: usize| record(&values[place].name, vec![variable("value", place)]);
        let mut recorded: Tokens = (0..values.len()).map(record_value).collect();
        if recorded.len() > MAX_VALUES {
            // The whole message becomes one value.
            template = "{0}".into();
            let kept = (0..values.len()).filter(|place| *place >= shown || Some(*place) == place_of_term);
            recorded = vec![record("0", reference_to_format_args(message.clone()))];
            recorded.extend(kept.map(record_value));
        }
        if recorded.len() > MAX_VALUES {
            let message =
                format!("too many fields: a line has room for {}; move some into the template", MAX_VALUES - 1);
            return Err(Failure(span, message));
        }

        let source =
            |(place, it): (usize, &Argument)| group(vec![variable("source", place), group(it.expression.clone())]);
        let value = |(place, it): (usize, &Value)| {
            group(vec![variable("value", place), literal_at(&it.format, span), group(it.expression.clone())])
        };
        let field = |place: usize| group(vec![variable("value", place), literal_at(&values[place].name, span)]);
        let term_in_message = place_of_term.filter(|place| *place < shown).map(|place| variable("value", place));
        let has_term_field = place_of_term.is_some_and(|place| place >= shown);
        let added_field = if has_term_field { Tokens::new() } else { vec![word(TERM)] };
        Ok([
            vec![literal_at(&template, span)],
            vec![word("sources"), list(self.sources.iter().enumerate().map(source).collect())],
            vec![word("values"), list(values.iter().enumerate().map(value).collect())],
            vec![word("recorded"), list(recorded)],
            vec![word("message"), group(message), list(term_in_message.into_iter().collect())],
            vec![word("fields"), list(added_field), list((shown..values.len()).map(field).collect())],
        ]
        .concat())
    }

    /// Gives each placeholder its value. A source has one value for each of its formats.
    fn placeholders(&mut self, pieces: &[Piece]) -> Result<Placeholders, Failure> {
        let mut found = Placeholders::default();
        let mut places: Vec<&Place> = Vec::new();
        for piece in pieces {
            let place = match piece {
                Piece::Text(text) => {
                    found.template.push_str(text);
                    found.numbered.push_str(text);
                    continue;
                }
                Piece::Place(place) => place,
            };
            let number = places.iter().position(|other| *other == place).unwrap_or(places.len());
            if number == places.len() {
                found.values.push(self.value_of(place, &places)?);
                places.push(place);
            }
            let value = &found.values[number];
            found.template.extend(["{", &value.name, &value.format[1..]]);
            found.numbered.extend(["{", &number.to_string(), &value.format[1..]]);
        }
        Ok(found)
    }

    /// Returns the value of a placeholder that differs from all `earlier` ones.
    fn value_of(&mut self, place: &Place, earlier: &[&Place]) -> Result<Value, Failure> {
        // A field before the template keeps its name.
        let fields = self.sources.iter().filter(|source| source.is_leading && source.is_called(&place.source));
        let earlier = earlier.iter().filter(|other| other.source == place.source);
        let name = match fields.count() + earlier.count() {
            0 => place.source.clone(),
            count => format!("{}__{count}", place.source),
        };
        Ok(match place.recorded_format() {
            Some(format) => {
                Value { name, format, expression: vec![variable("source", self.position_of(&place.source)?)] }
            }
            None => {
                Value { name, format: "{}".into(), expression: reference_to_format_args(self.format_arguments(place)?) }
            }
        })
    }

    /// Returns the values that the template does not mention. They are recorded as extra fields.
    fn fields(&self) -> Result<Vec<Value>, Failure> {
        let unused = self.sources.iter().enumerate().filter(|(place, _)| !self.used.contains(place));
        let field = |(place, source): (usize, &Argument)| {
            let name = match (&source.name, &source.expression[..]) {
                (Some(name), _) => name.clone(),
                (None, [TokenTree::Ident(variable)]) => plain(&variable.to_string()).to_owned(),
                (None, _) => {
                    let message =
                        "this value has no placeholder; add `{}` to the template, or write `name = value` for a field";
                    return Err(Failure(source.expression[0].span(), message.into()));
                }
            };
            let format = source.format.unwrap_or("{:?}").to_owned();
            Ok(Value { name, format, expression: vec![variable("source", place)] })
        };
        unused.map(field).collect()
    }

    /// Returns the arguments with which `format_args!` formats `place`. It gets positions in place of names, because it
    /// does not accept every name.
    fn format_arguments(&mut self, place: &Place) -> Result<Tokens, Failure> {
        let mut names: Vec<String> = Vec::new();
        let mut number = |name: &str| {
            names.iter().position(|other| other == name).unwrap_or_else(|| {
                names.push(name.to_owned());
                names.len() - 1
            })
        };
        let mut arguments = vec![literal_at(&place.numbered(&mut number), self.span)];
        for name in names {
            arguments.extend(next_argument(variable("source", self.position_of(&name)?)));
        }
        Ok(arguments)
    }

    /// Returns the position of the source that a placeholder calls `name`, and notes that it is used.
    fn position_of(&mut self, name: &str) -> Result<usize, Failure> {
        let named = self.sources.iter().position(|source| !source.is_leading && source.is_called(name));
        let position = match (named, name.parse::<usize>()) {
            (Some(position), _) => position,
            (None, Ok(position)) => {
                // Neither a `%x` nor a captured variable has a position.
                let has_position = |source: &Argument| source.format.is_none() && !source.is_leading;
                let mut positional = self.sources.iter().enumerate().filter(|(_, source)| has_position(source));
                let missing = || "the template has more placeholders than values; add a value for each `{}`".into();
                positional.nth(position).ok_or_else(|| Failure(self.span, missing()))?.0
            }
            (None, Err(_)) => {
                let invalid = || {
                    format!(
                        "a placeholder can only name a variable; write `{{}}`, and pass `{name}` after the template"
                    )
                };
                let variable = captured(name, self.span).ok_or_else(|| Failure(self.span, invalid()))?;
                let expression = vec![variable];
                self.sources.push(Argument {
                    name: Some(name.into()),
                    format: Some("{}"),
                    expression,
                    is_leading: false,
                });
                self.sources.len() - 1
            }
        };
        self.used.push(position);
        Ok(position)
    }
}

/// Builds `, *reference`.
fn next_argument(reference: TokenTree) -> [TokenTree; 3] {
    [punct(',', Span::call_site()), punct('*', Span::call_site()), reference]
}

/// Builds `&format_args!(arguments)`.
fn reference_to_format_args(arguments: Tokens) -> Tokens {
    [vec![punct('&', Span::call_site())], format_args(arguments)].concat()
}

/// A variable of the expansion, which the user's expressions cannot see.
fn variable(stem: &str, number: usize) -> TokenTree {
    TokenTree::Ident(Ident::new(&format!("{stem}_{number}"), Span::mixed_site()))
}
