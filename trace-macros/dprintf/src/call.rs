//! Parses the arguments of a `dprintf!` call into its level, peer, topic, template and values. Only the call's own tokens
//! decide what it means.

use proc_macro::{Ident, Span, TokenTree};

use crate::template::unquote;
use crate::tokens::{Failure, Tokens, format_args, is_punct, plain, punct, split, unwrapped};

const LEVELS: [&str; 5] = ["error", "warn", "info", "debug", "trace"];

/// The topics that need no `topic:`, even if a variable has their name.
const STANDARD_TOPICS: [&str; 16] = [
    "apply", "commit", "config", "error", "fault", "lock", "log", "msg", "persist", "role", "rpc", "snapshot", "task",
    "term", "timer", "vote",
];

/// The peers that need no `&`.
const STANDARD_PEERS: [&str; 2] = ["self", "peer"];

/// A parsed call.
pub(crate) struct Call {
    pub(crate) level: String,
    /// It is empty for the thread's current peer.
    pub(crate) peer: Tokens,
    pub(crate) topic: String,
    pub(crate) template: String,
    /// That of the template, in whose scope its placeholders find variables.
    pub(crate) span: Span,
    pub(crate) arguments: Vec<Argument>,
}

/// A value of a call.
pub(crate) struct Argument {
    /// It is `None` for a positional one.
    pub(crate) name: Option<String>,
    /// The format that a `%` or a `?` asks for.
    pub(crate) format: Option<&'static str>,
    pub(crate) expression: Tokens,
    /// Whether it comes before the template, which then cannot refer to it, as in `tracing`.
    pub(crate) is_leading: bool,
}

impl Call {
    pub(crate) fn parse(tokens: Tokens) -> Result<Call, Failure> {
        let parts = split(tokens);
        let no_template = "a line needs a string literal as its template; for a variable, write `dprintf!(\"{text}\")`";
        let at = parts.iter().position(|part| is_template(part));
        let at = at.ok_or_else(|| Failure(Span::call_site(), no_template.into()))?;
        let span = unwrapped(&parts[at])[0].span();
        let mut call = Call {
            level: "debug".into(),
            peer: Tokens::new(),
            topic: "log".into(),
            template: String::new(),
            span,
            arguments: Vec::new(),
        };
        call.take_template(&parts[at], &parts[at + 1..])?;

        let mut names_topic = false;
        let mut head = Vec::new();
        for part in &parts[..at] {
            if let Some(level) = option(part, "level") {
                call.level = level_of(level)?;
            } else if let Some(topic) = option(part, "topic") {
                call.topic = topic_of(topic)?;
                names_topic = true;
            } else if let field @ Argument { name: Some(_), .. } = Argument::parse(part)? {
                call.arguments.push(Argument { is_leading: true, ..field });
            } else {
                head.push(&part[..]);
            }
        }
        call.take_head(&head, names_topic)?;
        Ok(call)
    }

    /// Takes the peer and the topic from the unnamed parts before the template.
    fn take_head(&mut self, head: &[&[TokenTree]], names_topic: bool) -> Result<(), Failure> {
        match *head {
            [] => {}
            [[TokenTree::Ident(word)]] if !names_topic => self.take_lone_word(word)?,
            [peer] => self.peer = without_reference(peer),
            [peer, topic] if !names_topic => {
                self.peer = without_reference(peer);
                self.topic = topic_of(topic)?;
            }
            [.., last] => {
                let message = "only a peer and a topic may come before the template; write a field as `name = value`";
                return Err(Failure(last[0].span(), message.into()));
            }
        }
        Ok(())
    }

    /// A macro cannot tell whether a word names a variable. If it guessed the peer, a topic would get rustc's "cannot
    /// find value", with no remedy. If it guessed the topic, a line would silently lose its peer.
    fn take_lone_word(&mut self, word: &Ident) -> Result<(), Failure> {
        let name = word.to_string();
        if STANDARD_TOPICS.contains(&&name[..]) {
            self.topic = name;
        } else if STANDARD_PEERS.contains(&&name[..]) {
            self.peer = vec![TokenTree::Ident(word.clone())];
        } else if LEVELS.contains(&&name[..]) {
            return Err(Failure(word.span(), format!("write `level: {name}` for a level, or `topic: {name}`")));
        } else {
            return Err(Failure(word.span(), format!("write `&{name}` if this is the peer, or else `topic: {name}`")));
        }
        Ok(())
    }

    fn take_template(&mut self, template: &[TokenTree], values: &[Tokens]) -> Result<(), Failure> {
        if let Some((text, span)) = text_of(template) {
            self.template = text;
            self.span = span;
            self.arguments = values.iter().map(|value| Argument::parse(value)).collect::<Result<_, _>>()?;
            return Ok(());
        }
        // Only the compiler can expand this template, so the whole message becomes one value.
        let mut of_message = template.to_vec();
        for value in values {
            let argument = Argument::parse(value)?;
            // `format_args!` accepts neither `%value` nor `a.b = value`.
            let has_dotted_name = argument.name.as_ref().is_some_and(|name| name.contains('.'));
            if argument.format.is_some() || has_dotted_name {
                self.arguments.push(argument);
            } else {
                of_message.push(punct(',', self.span));
                of_message.extend(value.iter().cloned());
            }
        }
        self.template = "{}".into();
        let expression = format_args(of_message);
        self.arguments.insert(0, Argument { name: None, format: None, expression, is_leading: false });
        Ok(())
    }
}

impl Argument {
    pub(crate) fn is_called(&self, name: &str) -> bool {
        self.name.as_deref() == Some(name)
    }

    /// Parses `value`, `name = value`, `%value` or `name = %value`, or the same with `?`. A name may have dots.
    fn parse(part: &[TokenTree]) -> Result<Argument, Failure> {
        if let [key, colon, first, ..] = part
            && is_punct(colon, ':')
            && !is_punct(first, ':')
        {
            return Err(Failure(key.span(), remedy_for_colon(key.to_string().trim_matches('"'))));
        }
        let (mut name, value) = match split_name(part) {
            Some((name, value)) => (Some(name), value),
            None => (None, part),
        };
        let (format, expression) = match value {
            [sigil, expression @ ..] if is_punct(sigil, '%') => (Some("{}"), expression),
            [sigil, expression @ ..] if is_punct(sigil, '?') => (Some("{:?}"), expression),
            _ => (None, value),
        };
        if format.is_some() && name.is_none() {
            name = Some(name_of(expression));
        }
        Ok(Argument { name, format, expression: expression.to_vec(), is_leading: false })
    }
}

fn remedy_for_colon(key: &str) -> String {
    match key {
        "level" | "topic" => format!("`{key}:` must come before the template"),
        _ => format!("write a field as `{key} = value`; only `level:` and `topic:` have a colon"),
    }
}

/// Splits `name = value` or `req.id = value` at the equals sign.
fn split_name(part: &[TokenTree]) -> Option<(String, &[TokenTree])> {
    let (name, rest) = part.split_at(part.iter().position(|token| is_punct(token, '='))?);
    let value = &rest[1..];
    // The `==` in `a == b` arrives as two tokens.
    let is_comparison = is_punct(value.first()?, '=');
    let is_name = name.split(|token| is_punct(token, '.')).all(|word| matches!(word, [TokenTree::Ident(_)]));
    (is_name && !is_comparison).then(|| (name_of(name), value))
}

fn name_of(tokens: &[TokenTree]) -> String {
    tokens.iter().map(|token| plain(&token.to_string()).to_owned()).collect()
}

/// The `&` of `&node` only marks the word as the peer. The expansion borrows it anyway.
fn without_reference(peer: &[TokenTree]) -> Tokens {
    match peer {
        [ampersand, word @ TokenTree::Ident(_)] if is_punct(ampersand, '&') => vec![word.clone()],
        _ => peer.to_vec(),
    }
}

/// Returns the value of a part of the form `name: value`.
fn option<'a>(part: &'a [TokenTree], name: &str) -> Option<&'a [TokenTree]> {
    match part {
        [key, colon, first, ..] if key.to_string() == name && is_punct(colon, ':') && !is_punct(first, ':') => {
            Some(&part[2..])
        }
        _ => None,
    }
}

/// Parses `warn`, `WARN` or `Level::Warn`.
fn level_of(value: &[TokenTree]) -> Result<String, Failure> {
    let level = unwrapped(value).last().map(|last| last.to_string().to_lowercase()).unwrap_or_default();
    if LEVELS.contains(&&level[..]) {
        return Ok(level);
    }
    Err(Failure(value[0].span(), format!("the level must be one of {}", LEVELS.join(", "))))
}

fn topic_of(value: &[TokenTree]) -> Result<String, Failure> {
    match &unwrapped(value)[..] {
        [TokenTree::Ident(topic)] => Ok(topic.to_string()),
        _ => Err(Failure(
            value[0].span(),
            "a topic is one word without quotes, after the peer, as in `dprintf!(peer, vote, \"...\")`".into(),
        )),
    }
}

/// Returns the name and the arguments of a part that is a call of a macro.
fn macro_call(part: &[TokenTree]) -> Option<(String, Vec<Tokens>)> {
    let is_of_path = |token: &TokenTree| matches!(token, TokenTree::Ident(_)) || is_punct(token, ':');
    match &unwrapped(part)[..] {
        [path @ .., name, bang, TokenTree::Group(group)] if is_punct(bang, '!') && path.iter().all(is_of_path) => {
            Some((name.to_string(), split(group.stream())))
        }
        _ => None,
    }
}

fn is_template(part: &[TokenTree]) -> bool {
    let yields_text = |name: &str| ["concat", "env", "include_str", "stringify"].contains(&name);
    text_of(part).is_some() || macro_call(part).is_some_and(|(name, _)| yields_text(&name))
}

/// Returns the text of a part that is a string literal, or a `concat!` of such. The span is that of the last literal.
fn text_of(part: &[TokenTree]) -> Option<(String, Span)> {
    if let [TokenTree::Literal(literal)] = &unwrapped(part)[..] {
        return Some((unquote(&literal.to_string())?, literal.span()));
    }
    let (_, pieces) = macro_call(part).filter(|(name, _)| name == "concat")?;
    let pieces: Vec<(String, Span)> = pieces.iter().map(|piece| text_of(piece)).collect::<Option<_>>()?;
    Some((pieces.iter().map(|(text, _)| &text[..]).collect(), pieces.last()?.1))
}
