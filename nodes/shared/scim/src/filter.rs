//! Parses and evaluates filters (RFC 7644 section 3.4.2.2).

use std::{cmp::Ordering, iter::Peekable, vec::IntoIter};

use jiff::Timestamp;
use serde_json::{Map, Value};

use crate::{
    error::{Result, ScimError, quoted},
    schema::{Attribute, AttributePath, DataType, ResourceType},
};

/// The maximum number of names, operators, values and brackets in a filter. It also bounds the depth
/// of the parser's recursion.
const TOKENS_MAX: usize = 200;

/// A condition on a resource, or on one value of a multi-valued attribute.
#[derive(Debug, Clone)]
pub(crate) enum Filter {
    And(Vec<Self>),
    Or(Vec<Self>),
    Not(Box<Self>),
    Present(AttributePath),
    /// The operand is `true` or `false` for a boolean attribute.
    Compare(AttributePath, Operator, String),
    /// Some value of a complex attribute meets the condition, as in `emails[type eq "work"]`.
    AnyValue(AttributePath, Box<Self>),
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Operator {
    Equal,
    Contains,
    StartsWith,
    EndsWith,
    Greater,
    GreaterOrEqual,
    Less,
    LessOrEqual,
}

/// What the attribute names in a filter refer to.
#[derive(Clone, Copy)]
pub(crate) enum Scope {
    Resource(&'static ResourceType),
    ValueOf(&'static Attribute),
}

#[derive(Debug, Clone, PartialEq, Eq)]
enum Token<'a> {
    Bracket(char),
    Quoted(String),
    Word(&'a str),
}

struct Parser<'a>(Peekable<IntoIter<Token<'a>>>);

impl Filter {
    pub(crate) fn parse(text: &str, scope: Scope) -> Result<Self> {
        let mut parser = Parser(tokenize(text)?.into_iter().peekable());
        let filter = parser.disjunction(scope)?;
        match parser.0.next() {
            None => Ok(filter),
            Some(_) => Err(expected("`and`, `or` or the end")),
        }
    }

    pub(crate) fn matches(&self, subject: &Value) -> bool {
        match self {
            Self::And(all) => all.iter().all(|filter| filter.matches(subject)),
            Self::Or(any) => any.iter().any(|filter| filter.matches(subject)),
            Self::Not(filter) => !filter.matches(subject),
            Self::Present(path) => !values_at(subject, path).is_empty(),
            Self::Compare(path, operator, operand) => path.last().is_some_and(|attribute| {
                let values = values_at(subject, path);
                values.into_iter().any(|value| compare(attribute, value, *operator, operand))
            }),
            Self::AnyValue(path, filter) => {
                values_at(subject, path).into_iter().any(|value| filter.matches(value))
            }
        }
    }

    /// Returns the values of which a simple attribute must have one for the filter to match, or
    /// `None` if the filter does not restrict it to known values.
    pub(crate) fn required_values(&self, name: &str) -> Option<Vec<&str>> {
        match self {
            Self::Compare(path, Operator::Equal, operand) => {
                matches!(path.as_slice(), [only] if only.name == name)
                    .then(|| vec![operand.as_str()])
            }
            Self::And(all) => all.iter().find_map(|filter| filter.required_values(name)),
            Self::Or(any) => concat(any.iter().map(|filter| filter.required_values(name))),
            Self::Compare(..) | Self::Not(_) | Self::Present(_) | Self::AnyValue(..) => None,
        }
    }

    /// Returns the `value` of each item of a multi-valued attribute that can affect the result, or
    /// `None` if any item can.
    pub(crate) fn relevant_items(&self, name: &str) -> Option<Vec<&str>> {
        match self {
            Self::And(all) | Self::Or(all) => concat(all.iter().map(|it| it.relevant_items(name))),
            Self::Not(filter) => filter.relevant_items(name),
            Self::Present(path) | Self::Compare(path, ..) | Self::AnyValue(path, _)
                if path.first().is_none_or(|first| first.name != name) =>
            {
                Some(Vec::new())
            }
            Self::Compare(path, Operator::Equal, operand) => {
                path.last().filter(|last| last.name == "value").map(|_| vec![operand.as_str()])
            }
            Self::AnyValue(_, filter) => filter.required_values("value"),
            Self::Present(_) | Self::Compare(..) => None,
        }
    }

    /// Returns the smallest complex value that matches, if the filter consists of equalities.
    pub(crate) fn template(&self) -> Option<Map<String, Value>> {
        match self {
            Self::Compare(path, Operator::Equal, operand) => {
                Some(Map::from_iter([(path.last()?.name.to_owned(), operand.as_str().into())]))
            }
            Self::And(all) => {
                let parts: Option<Vec<_>> = all.iter().map(Self::template).collect();
                Some(parts?.into_iter().flatten().collect())
            }
            _ => None,
        }
    }
}

fn concat<'a>(parts: impl Iterator<Item = Option<Vec<&'a str>>>) -> Option<Vec<&'a str>> {
    Some(parts.collect::<Option<Vec<_>>>()?.concat())
}

/// Returns the values of an attribute, with those of multi-valued attributes one by one.
fn values_at<'a>(subject: &'a Value, path: &[&Attribute]) -> Vec<&'a Value> {
    let mut values = vec![subject];
    for attribute in path {
        let found = values.into_iter().filter_map(|value| value.get(attribute.name));
        let items = found.flat_map(|value| match value {
            Value::Array(items) => items.as_slice(),
            single => std::slice::from_ref(single),
        });
        values = items.collect();
    }
    values
}

fn compare(attribute: &Attribute, value: &Value, operator: Operator, operand: &str) -> bool {
    let Value::String(text) = value else { return value.as_bool() == parse_boolean(operand) };
    let fold =
        |text: &str| if attribute.is_case_exact { text.to_owned() } else { text.to_lowercase() };
    let (left, right) = (fold(text), fold(operand));
    let order = match attribute.data_type {
        DataType::DateTime => parse_time(text).cmp(&parse_time(operand)),
        _ => left.cmp(&right),
    };
    match operator {
        Operator::Equal => order == Ordering::Equal,
        Operator::Contains => left.contains(&right),
        Operator::StartsWith => left.starts_with(&right),
        Operator::EndsWith => left.ends_with(&right),
        Operator::Greater => order.is_gt(),
        Operator::GreaterOrEqual => order.is_ge(),
        Operator::Less => order.is_lt(),
        Operator::LessOrEqual => order.is_le(),
    }
}

/// Reads a boolean from text in any case, because Microsoft Entra ID sends `"False"`.
pub(crate) fn parse_boolean(text: &str) -> Option<bool> {
    text.to_ascii_lowercase().parse().ok()
}

fn parse_time(text: &str) -> Option<Timestamp> {
    text.parse().ok()
}

fn expected(what: &str) -> ScimError {
    ScimError::invalid_filter(format!(
        "cannot parse the filter: expected {what}; an example is userName eq \"anna@example.com\""
    ))
}

fn tokenize(text: &str) -> Result<Vec<Token<'_>>> {
    let is_bracket = |letter: char| matches!(letter, '(' | ')' | '[' | ']');
    let mut tokens = Vec::new();
    let mut rest = text.trim_start();
    while let Some(first) = rest.chars().next() {
        if tokens.len() == TOKENS_MAX {
            return Err(ScimError::invalid_filter(format!(
                "the filter has more than {TOKENS_MAX} words and brackets; send several requests"
            )));
        }
        let (token, length) = if is_bracket(first) {
            (Token::Bracket(first), 1)
        } else if first == '"' {
            let mut strings = serde_json::Deserializer::from_str(rest).into_iter::<String>();
            let Some(Ok(string)) = strings.next() else { return Err(expected("a JSON string")) };
            (Token::Quoted(string), strings.byte_offset())
        } else {
            let end = rest.find(|it: char| it.is_whitespace() || is_bracket(it) || it == '"');
            let length = end.unwrap_or(rest.len());
            (Token::Word(&rest[..length]), length)
        };
        tokens.push(token);
        rest = rest[length..].trim_start();
    }
    Ok(tokens)
}

impl Scope {
    fn resolve(self, name: &str) -> Result<AttributePath> {
        let path = match self {
            Self::Resource(resource_type) => resource_type.resolve(name),
            Self::ValueOf(attribute) => attribute.sub_attribute(name).map(|it| vec![it]),
        };
        path.ok_or_else(|| {
            let name = quoted(name);
            ScimError::invalid_filter(format!("unknown attribute {name}; /Schemas lists them all"))
        })
    }
}

impl Parser<'_> {
    fn disjunction(&mut self, scope: Scope) -> Result<Filter> {
        let mut any = vec![self.conjunction(scope)?];
        while self.take_keyword("or") {
            any.push(self.conjunction(scope)?);
        }
        Ok(if any.len() == 1 { any.remove(0) } else { Filter::Or(any) })
    }

    fn conjunction(&mut self, scope: Scope) -> Result<Filter> {
        let mut all = vec![self.term(scope)?];
        while self.take_keyword("and") {
            all.push(self.term(scope)?);
        }
        Ok(if all.len() == 1 { all.remove(0) } else { Filter::And(all) })
    }

    fn term(&mut self, scope: Scope) -> Result<Filter> {
        if self.take_keyword("not") {
            return Ok(Filter::Not(Box::new(self.term(scope)?)));
        }
        let path = match self.0.next() {
            Some(Token::Bracket('(')) => return self.until_bracket(scope, ')'),
            Some(Token::Word(name)) => scope.resolve(name)?,
            _ => return Err(expected("an attribute name")),
        };
        if self.0.next_if_eq(&Token::Bracket('[')).is_none() {
            return self.comparison(path);
        }

        let inner =
            Scope::ValueOf(path.last().copied().ok_or_else(|| expected("an attribute name"))?);
        let mut filter = self.until_bracket(inner, ']')?;

        // Microsoft Entra ID sends `emails[type eq "work"].value eq "anna@example.com"`.
        let is_sub_attribute =
            |token: &Token<'_>| matches!(token, Token::Word(word) if word.starts_with('.'));
        if let Some(Token::Word(name)) = self.0.next_if(is_sub_attribute) {
            filter = Filter::And(vec![filter, self.comparison(inner.resolve(&name[1..])?)?]);
        }
        Ok(Filter::AnyValue(path, Box::new(filter)))
    }

    fn until_bracket(&mut self, scope: Scope, bracket: char) -> Result<Filter> {
        let filter = self.disjunction(scope)?;
        match self.0.next_if_eq(&Token::Bracket(bracket)) {
            Some(_) => Ok(filter),
            None => Err(expected(&format!("`{bracket}`"))),
        }
    }

    fn comparison(&mut self, mut path: AttributePath) -> Result<Filter> {
        let word = match self.0.next() {
            Some(Token::Word(word)) => word.to_ascii_lowercase(),
            _ => String::new(),
        };
        let operator = match word.as_str() {
            "pr" => return Ok(Filter::Present(path)),
            "eq" | "ne" => Operator::Equal,
            "co" => Operator::Contains,
            "sw" => Operator::StartsWith,
            "ew" => Operator::EndsWith,
            "gt" => Operator::Greater,
            "ge" => Operator::GreaterOrEqual,
            "lt" => Operator::Less,
            "le" => Operator::LessOrEqual,
            _ => return Err(expected("eq, ne, co, sw, ew, gt, ge, lt, le or pr")),
        };

        // A comparison with a complex attribute, as in `members eq "ID"`, means its `value`.
        let value = path.last().and_then(|last| last.sub_attribute("value"));
        path.extend(value);

        // Microsoft Entra ID has sent strings without quotation marks.
        let filter = match self.0.next() {
            Some(Token::Word("null")) if operator == Operator::Equal => {
                Filter::Not(Box::new(Filter::Present(path)))
            }
            Some(Token::Word(operand)) => checked_comparison(path, operator, operand.to_owned())?,
            Some(Token::Quoted(operand)) => checked_comparison(path, operator, operand)?,
            _ => return Err(expected("a value")),
        };
        Ok(if word == "ne" { Filter::Not(Box::new(filter)) } else { filter })
    }

    fn take_keyword(&mut self, keyword: &str) -> bool {
        let is_keyword = |token: &Token<'_>| matches!(token, Token::Word(word) if word.eq_ignore_ascii_case(keyword));
        self.0.next_if(is_keyword).is_some()
    }
}

fn checked_comparison(path: AttributePath, operator: Operator, operand: String) -> Result<Filter> {
    match path.last().map(|attribute| attribute.data_type) {
        Some(DataType::Boolean)
            if operator != Operator::Equal || parse_boolean(&operand).is_none() =>
        {
            Err(expected("eq or ne with true or false"))
        }
        Some(DataType::DateTime) if parse_time(&operand).is_none() => {
            Err(expected("a time such as \"2026-05-04T09:00:00Z\""))
        }
        Some(DataType::Complex(_)) => Err(expected("a sub-attribute such as name.familyName")),
        _ => Ok(Filter::Compare(path, operator, operand)),
    }
}
