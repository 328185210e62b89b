//! Parses and checks a grammar file. `voices/README.md` describes the format.
//!
//! The build script includes this module, so it uses nothing of the crate except `grammar`.

use crate::grammar::{
    Case, DIGITS_RULE, Expression, Grammar, Item, Operator, Pattern, Relation, Rule, Spelling,
    Value,
};

/// The rules that every language has, with their numbers of parameters.
const REQUIRED_RULES: [(&str, usize); 9] = [
    ("number", 1),
    ("position", 1),
    ("time", 2),
    ("date", 2),
    ("date-with-year", 3),
    ("hours", 1),
    ("minutes", 1),
    ("duration-separator", 0),
    ("money-separator", 0),
];

/// Parses a grammar. The error names the line or the rule that is wrong.
pub(crate) fn parse(text: &str) -> Result<Grammar<'_>, String> {
    let mut grammar = Grammar::default();
    let mut current_rule = "";
    for (number, line) in (1..).zip(text.lines()) {
        let line = line.split('#').next().unwrap_or_default().trim_end();
        let parsed = if line.is_empty() {
            Ok(())
        } else if line.starts_with(char::is_whitespace) {
            add_case(&mut grammar, current_rule, line)
        } else if line.starts_with("write ") {
            parse_spelling(line).map(|spelling| grammar.spellings.push(spelling))
        } else {
            add_rule(&mut grammar, line).map(|name| current_rule = name)
        };
        parsed.map_err(|error| format!("line {number}: {error}"))?;
    }

    check(&grammar)?;
    Ok(grammar)
}

/// Adds the rule that a line such as `time(hour, minute):` begins, and returns its name.
fn add_rule<'a>(grammar: &mut Grammar<'a>, line: &'a str) -> Result<&'a str, String> {
    let expected = "expected a rule such as `number(n):`, or an indented case";
    let (head, body) = line.split_once("):").ok_or(expected)?;
    let (name, parameters) = head.split_once('(').ok_or(expected)?;
    let mut rule = Rule { parameters: split_list(parameters).collect(), cases: Vec::new() };
    if !body.is_empty() {
        rule.cases.push(Case { condition: None, items: parse_items(body, &rule.parameters)? });
    }

    if name == DIGITS_RULE || grammar.rules.insert(name, rule).is_some() {
        return Err(format!("the rule {name} already exists"));
    }
    Ok(name)
}

/// Adds a line such as `n = 0..99: number-{n}` to a rule.
fn add_case<'a>(grammar: &mut Grammar<'a>, rule: &str, line: &'a str) -> Result<(), String> {
    let rule = grammar.rules.get_mut(rule).ok_or("an indented case must follow a rule")?;
    if rule.cases.last().is_some_and(|case| case.condition.is_none()) {
        return Err("this case is never reached, because the one before it always applies".into());
    }

    let (condition, body) = line.split_once(':').ok_or("expected a case such as `n = 1: one`")?;
    let relations =
        |all: &'a str| all.split(" and ").map(|it| parse_relation(it, &rule.parameters)).collect();
    let condition = match condition.trim() {
        "else" => None,
        condition => Some(condition.split(" or ").map(relations).collect::<Result<_, _>>()?),
    };
    rule.cases.push(Case { condition, items: parse_items(body, &rule.parameters)? });
    Ok(())
}

fn parse_relation<'a>(text: &'a str, parameters: &[&str]) -> Result<Relation<'a>, String> {
    let (left, right) =
        text.split_once('=').ok_or_else(|| format!("`{text}` has neither = nor !="))?;
    let pattern = |text: &'a str| {
        let (first, last) = text.split_once("..").unwrap_or((text, text));
        match unquote(text) {
            Some(word) => Ok(Pattern::Word(word)),
            None => Ok(Pattern::Numbers(parse_number(first)?..=parse_number(last)?)),
        }
    };
    Ok(Relation {
        expression: parse_expression(left.trim_end_matches('!'), parameters)?,
        is_negated: left.ends_with('!'),
        patterns: right.split(',').map(str::trim).map(pattern).collect::<Result<_, String>>()?,
    })
}

/// Parses the clips and calls that a case speaks. Spaces outside brackets separate them.
fn parse_items<'a>(text: &'a str, parameters: &[&str]) -> Result<Vec<Item<'a>>, String> {
    let mut is_in_brackets = false;
    let items = text.split(|character: char| {
        is_in_brackets = "({".contains(character) || (is_in_brackets && !")}".contains(character));
        character.is_whitespace() && !is_in_brackets
    });
    items.filter(|item| !item.is_empty()).map(|item| parse_item(item, parameters)).collect()
}

fn parse_item<'a>(text: &'a str, parameters: &[&str]) -> Result<Item<'a>, String> {
    let unclosed = || format!("`{text}` lacks a closing bracket");
    if let Some((rule, arguments)) = text.split_once('(') {
        let arguments = split_list(arguments.strip_suffix(')').ok_or_else(unclosed)?);
        let arguments = arguments.map(|argument| parse_expression(argument, parameters));
        return Ok(Item::Call { rule, arguments: arguments.collect::<Result<_, _>>()? });
    }

    let mut parts = Vec::new();
    let mut rest = text;
    while let Some((before, after)) = rest.split_once('{') {
        let (expression, after) = after.split_once('}').ok_or_else(unclosed)?;
        parts.push(Expression::Constant(Value::Word(before)));
        parts.push(parse_expression(expression, parameters)?);
        rest = after;
    }
    parts.push(Expression::Constant(Value::Word(rest)));
    Ok(Item::Clip(parts))
}

fn parse_expression<'a>(text: &'a str, parameters: &[&str]) -> Result<Expression<'a>, String> {
    let text = text.trim();
    if let Some(constant) = unquote(text).map(Value::Word).or(text.parse().ok().map(Value::Number))
    {
        return Ok(Expression::Constant(constant));
    }

    let mut operands = text.split(['/', '%', '*']).map(str::trim);
    let name = operands.next().unwrap_or_default();
    let index = parameters.iter().position(|parameter| *parameter == name);
    let index =
        index.ok_or_else(|| format!("`{name}` is not a parameter; put a word in quotes"))?;
    let operators = text.chars().filter_map(|character| match character {
        '/' => Some(Operator::Divide),
        '%' => Some(Operator::Remainder),
        '*' => Some(Operator::Multiply),
        _ => None,
    });
    let operations =
        operators.zip(operands).map(|(operator, it)| Ok((operator, parse_number(it)?)));
    Ok(Expression::Parameter { index, operations: operations.collect::<Result<_, String>>()? })
}

/// Parses a line such as `write "cents " as "cent " between number-* and thousand`.
fn parse_spelling(line: &str) -> Result<Spelling<'_>, String> {
    let expected = r#"expected `write "ENDING" as "ENDING" between CLIPS and CLIPS`"#;
    let parts: Vec<&str> = line.split('"').collect();
    let ["write ", ending, " as ", replacement, clips] = parts[..] else {
        return Err(expected.into());
    };
    let clips = clips.strip_prefix(" between ").and_then(|clips| clips.split_once(" and "));
    let (first, second) = clips.ok_or(expected)?;
    Ok(Spelling { ending, replacement, clips: [first, second].map(|it| split_list(it).collect()) })
}

/// Checks that every rule has a case for all values, and that every rule that is used exists.
fn check(grammar: &Grammar<'_>) -> Result<(), String> {
    let require = |name: &str, count: usize| {
        let found = grammar.rules.get(name).map(|rule| rule.parameters.len());
        if found.or((name == DIGITS_RULE).then_some(1)) == Some(count) {
            return Ok(());
        }
        Err(format!("a rule {name} with {count} parameter(s) is needed, but does not exist"))
    };
    REQUIRED_RULES.into_iter().try_for_each(|(name, count)| require(name, count))?;

    for (name, rule) in &grammar.rules {
        if rule.cases.last().is_none_or(|case| case.condition.is_some()) {
            return Err(format!("the rule {name} must end with an `else` case"));
        }
        if let Some(currency) = name.strip_prefix("major-").or(name.strip_prefix("minor-")) {
            require(&format!("major-{currency}"), 1)?;
            require(&format!("minor-{currency}"), 1)?;
        }
        for item in rule.cases.iter().flat_map(|case| &case.items) {
            if let Item::Call { rule, arguments } = item {
                require(rule, arguments.len())?;
            }
        }
    }
    Ok(())
}

fn split_list(text: &str) -> impl Iterator<Item = &str> {
    text.split(',').map(str::trim).filter(|entry| !entry.is_empty())
}

fn unquote(text: &str) -> Option<&str> {
    text.strip_prefix('"')?.strip_suffix('"')
}

fn parse_number(text: &str) -> Result<u64, String> {
    text.parse().map_err(|_| format!("`{text}` is not a number"))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The required rules except `number`.
    const OTHER_RULES: &str = "position(n): x\ntime(h, m): x\ndate(m, d): x\n\
        date-with-year(y, m, d): x\nhours(n): x\nminutes(n): x\nduration-separator(): x\n\
        money-separator(): x\n";

    #[test]
    fn error_says_what_is_wrong() {
        for (rules, expected) in [
            ("", "a rule number with 1 parameter(s) is needed"),
            ("number", "line 1: expected a rule"),
            ("  n = 1: one", "line 1: an indented case must follow a rule"),
            ("number(n):\n  n = 1: one", "the rule number must end with an `else` case"),
            ("number(n): one\n  n = 2: two", "line 2: this case is never reached"),
            ("number(n):\n  n < 2: one", "line 2: `n < 2` has neither"),
            ("number(n):\n  n = 1..: one", "line 2: `` is not a number"),
            ("number(n): number-{m}", "line 1: `m` is not a parameter"),
            ("number(n): number-{n", "line 1: `number-{n` lacks a closing bracket"),
            ("number(n): hours(n, 2)", "a rule hours with 2 parameter(s) is needed"),
            ("number(n): a\nnumber(n): b", "line 2: the rule number already exists"),
            ("number(n): a\nmajor-EUR(n): euros", "a rule minor-EUR with 1 parameter(s)"),
            ("write \"a\" as b", "line 1: expected `write"),
        ] {
            let error = parse(&format!("{rules}\n{OTHER_RULES}")).err().unwrap_or_default();
            assert!(error.starts_with(expected), "{rules}: {error}");
        }
    }

    #[test]
    fn rule_that_cannot_finish_gives_no_clips() {
        for rules in [
            "number(n): a number(n) number(n)",
            "number(n): a number-{n / 0}",
            "number(n): half(\"word\")\nhalf(n): number-{n / 2}",
        ] {
            let text = format!("{rules}\n{OTHER_RULES}");
            assert_eq!(parse(&text).map(|grammar| grammar.clips("number", &[1])), Ok(None));
        }
    }

    /// Polish has three plural forms, and "jeden" agrees with its noun only when it stands alone.
    #[test]
    fn format_can_express_polish() {
        let rules = r#"
number(n): count(n, "f", "minuta", "minuty", "minut")
count(n, gender, one, few, many):
  n = 1: 1{gender} {one}
  n % 10 = 2..4 and n % 100 != 12..14: cardinal(n, gender) {few}
  else: cardinal(n, gender) {many}
cardinal(n, gender):
  n = 2 and gender = "f": 2f
  n = 0..19 or n = 20..99 and n % 10 = 0: {n}
  n = 20..99: {n / 10 * 10} cardinal(n % 10, gender)
  else: digits(n)
"#;
        let text = format!("{rules}{OTHER_RULES}");
        let grammar = parse(&text).expect("the grammar is valid");
        let spoken = |number| grammar.clips("number", &[number]).unwrap_or_default().join(" ");
        assert_eq!(
            [1, 12, 21, 22, 30].map(spoken),
            ["1f minuta", "12 minut", "20 1 minut", "20 2f minuty", "30 minut"]
        );
    }
}
