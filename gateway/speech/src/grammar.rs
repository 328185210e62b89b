//! A language's rules for turning numbers into voice clips. `voices/README.md` describes them.
//!
//! The build script includes this module, so it uses nothing else of the crate.

use std::collections::HashMap;
use std::ops::RangeInclusive;

/// The built-in rule that reads a number digit by digit.
pub(crate) const DIGITS_RULE: &str = "digits";
/// The deepest nesting of rules, which stops a rule that calls itself without end.
const DEPTH_MAX: usize = 32;

/// The contents of a grammar file.
#[derive(Debug, Default)]
pub(crate) struct Grammar<'a> {
    pub(crate) rules: HashMap<&'a str, Rule<'a>>,
    pub(crate) spellings: Vec<Spelling<'a>>,
}

/// A named way of speaking its arguments. The first case whose condition holds is spoken.
#[derive(Debug)]
pub(crate) struct Rule<'a> {
    pub(crate) parameters: Vec<&'a str>,
    pub(crate) cases: Vec<Case<'a>>,
}

#[derive(Debug)]
pub(crate) struct Case<'a> {
    /// The case applies if all relations of any one list hold. `None` always applies.
    pub(crate) condition: Option<Vec<Vec<Relation<'a>>>>,
    pub(crate) items: Vec<Item<'a>>,
}

/// A comparison such as `n % 100 != 11..14`.
#[derive(Debug)]
pub(crate) struct Relation<'a> {
    pub(crate) expression: Expression<'a>,
    pub(crate) is_negated: bool,
    pub(crate) patterns: Vec<Pattern<'a>>,
}

#[derive(Debug)]
pub(crate) enum Pattern<'a> {
    Numbers(RangeInclusive<u64>),
    Word(&'a str),
}

#[derive(Debug)]
pub(crate) enum Item<'a> {
    /// A clip, whose name is these values joined together.
    Clip(Vec<Expression<'a>>),
    Call {
        rule: &'a str,
        arguments: Vec<Expression<'a>>,
    },
}

#[derive(Debug)]
pub(crate) enum Expression<'a> {
    Constant(Value<'a>),
    /// The argument at `index`, after the operations have been applied from left to right.
    Parameter {
        index: usize,
        operations: Vec<(Operator, u64)>,
    },
}

#[derive(Clone, Copy, Debug)]
pub(crate) enum Operator {
    Divide,
    Remainder,
    Multiply,
}

#[derive(Clone, Copy, Debug)]
pub(crate) enum Value<'a> {
    Number(u64),
    Word(&'a str),
}

/// A change to the written text where two clips meet. It does not affect the audio.
#[derive(Debug)]
pub(crate) struct Spelling<'a> {
    /// The end of the first clip's text, including the space after it.
    pub(crate) ending: &'a str,
    pub(crate) replacement: &'a str,
    /// The names of the first and of the second clip. A final `*` matches any text.
    pub(crate) clips: [Vec<&'a str>; 2],
}

impl<'a> Grammar<'a> {
    /// Returns the clips that `rule` gives for `numbers`. Returns `None` if there is no such rule,
    /// or if it calculates with a word or never ends.
    pub(crate) fn clips(&self, rule: &str, numbers: &[u64]) -> Option<Vec<String>> {
        let arguments: Vec<Value<'a>> = numbers.iter().copied().map(Value::Number).collect();
        let mut clips = Vec::new();
        self.expand(rule, &arguments, 0, &mut clips)?;
        Some(clips)
    }

    fn expand(
        &self,
        rule: &str,
        arguments: &[Value<'a>],
        depth: usize,
        clips: &mut Vec<String>,
    ) -> Option<()> {
        if let (DIGITS_RULE, [Value::Number(number)]) = (rule, arguments) {
            clips.extend(number.to_string().chars().map(|digit| format!("digit-{digit}")));
            return Some(());
        }

        let rule = self.rules.get(rule).filter(|_| depth < DEPTH_MAX)?;
        let evaluate = |expressions: &[Expression<'a>]| -> Option<Vec<Value<'a>>> {
            expressions.iter().map(|expression| expression.evaluate(arguments)).collect()
        };
        for item in &rule.cases.iter().find(|case| case.applies_to(arguments))?.items {
            match item {
                Item::Clip(parts) => {
                    clips.push(evaluate(parts)?.into_iter().map(Value::to_text).collect());
                }
                Item::Call { rule, arguments } => {
                    self.expand(rule, &evaluate(arguments)?, depth + 1, clips)?;
                }
            }
        }
        Some(())
    }
}

impl<'a> Case<'a> {
    fn applies_to(&self, arguments: &[Value<'a>]) -> bool {
        self.condition.as_ref().is_none_or(|alternatives| {
            alternatives.iter().any(|all| all.iter().all(|relation| relation.holds(arguments)))
        })
    }
}

impl<'a> Relation<'a> {
    fn holds(&self, arguments: &[Value<'a>]) -> bool {
        let value = self.expression.evaluate(arguments);
        let is_listed = self.patterns.iter().any(|pattern| match (pattern, value) {
            (Pattern::Numbers(range), Some(Value::Number(number))) => range.contains(&number),
            (Pattern::Word(expected), Some(Value::Word(word))) => word == *expected,
            _ => false,
        });
        is_listed != self.is_negated
    }
}

impl<'a> Expression<'a> {
    fn evaluate(&self, arguments: &[Value<'a>]) -> Option<Value<'a>> {
        let (index, operations) = match self {
            Self::Constant(value) => return Some(*value),
            Self::Parameter { index, operations } => (index, operations),
        };
        operations.iter().try_fold(*arguments.get(*index)?, |value, (operator, operand)| {
            let Value::Number(number) = value else { return None };
            let result = match operator {
                Operator::Divide => number.checked_div(*operand),
                Operator::Remainder => number.checked_rem(*operand),
                Operator::Multiply => number.checked_mul(*operand),
            };
            result.map(Value::Number)
        })
    }
}

impl Value<'_> {
    fn to_text(self) -> String {
        match self {
            Self::Number(number) => number.to_string(),
            Self::Word(word) => word.to_owned(),
        }
    }
}

impl Spelling<'_> {
    /// Returns true if the spelling applies where the clip `first` is followed by `second`.
    pub(crate) fn applies_between(&self, first: &str, second: &str) -> bool {
        self.clips.iter().zip([first, second]).all(|(names, clip)| {
            names.iter().any(|name| match name.strip_suffix('*') {
                Some(prefix) => clip.starts_with(prefix),
                None => clip == *name,
            })
        })
    }
}
