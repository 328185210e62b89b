//! Compares the results of expressions with `golden.txt`, and checks random ones.

use std::fmt::Write as _;

use core_types::v1::{ColumnType, Table, TableColumn, TableRow};
use expressions::{
    CHARS_MAX, CallField, Expression, Facts, LocalTime, MessageFacts, Purpose, QueueFacts,
    ScheduleFacts, Value,
};

/// No error message may contain this value of a variable.
const PRIVATE: &str = "Größe 7,b";

struct Example(Table);

impl Example {
    fn new() -> Self {
        let columns = [
            ("limit", ColumnType::Integer),
            ("open", ColumnType::Boolean),
            ("queue", ColumnType::Text),
            ("rate", ColumnType::Decimal),
        ];
        let column =
            |(name, of): (&str, ColumnType)| TableColumn { name: name.into(), r#type: of.into() };
        let row = |key: &str, cells: [&str; 4]| TableRow {
            key: key.into(),
            cells: cells.map(Into::into).into(),
        };
        let rows =
            vec![row("5000", ["100", "true", "north", "1.5"]), row("5001", ["-1", "", "", ""])];
        Self(Table { name: "branches".into(), columns: columns.map(column).into(), rows })
    }

    fn parse(&self, source: &str) -> Result<Expression, expressions::Error> {
        let expression = Expression::parse(source)?;
        expression.check(Purpose::Value, &|name| self.table(name)).map(|()| expression)
    }
}

impl Facts for Example {
    fn call(&self, field: CallField) -> Option<Value> {
        let text = match field {
            CallField::Caller => "+4930555126",
            CallField::Number => "5000",
            CallField::CallId => "00000000000000aa",
            CallField::Channel => "email",
            CallField::Language => "de",
            CallField::Queue => "",
            CallField::WaitedSeconds => return Some(Value::Integer(42)),
        };
        Some(Value::Text(text.into()))
    }

    fn variable(&self, name: &str) -> Option<&str> {
        let all = [("amount", "250"), ("pin-code", "007"), ("note", PRIVATE), ("empty", "")];
        all.into_iter().find(|(known, _)| *known == name).map(|(_, value)| value)
    }

    fn table(&self, name: &str) -> Option<&Table> {
        (name == self.0.name).then_some(&self.0)
    }

    fn queue(&self, name: &str) -> Option<QueueFacts> {
        let north = QueueFacts {
            open: true,
            waiting: 3,
            longest_wait_seconds: 61,
            ready: 0,
            staffed: 2,
            logged_in: 4,
        };
        (name == "north").then_some(north)
    }

    fn schedule(&self, name: &str) -> Option<ScheduleFacts> {
        (name == "office").then_some(ScheduleFacts { open: false, holiday: true })
    }

    fn switch(&self, name: &str) -> Option<bool> {
        (name == "evacuation").then_some(true)
    }

    fn message(&self) -> Option<&MessageFacts> {
        static MESSAGE: std::sync::LazyLock<MessageFacts> =
            std::sync::LazyLock::new(|| MessageFacts {
                from: "kim@example.com".into(),
                subject: "Re: Invoice 7".into(),
                text: PRIVATE.into(),
                form: vec![("Order number".into(), "77".into())],
                ..MessageFacts::default()
            });
        Some(&MESSAGE)
    }

    fn now(&self) -> LocalTime {
        LocalTime { date: (2030, 1, 2), weekday: 3, minutes: 545 }
    }
}

#[test]
fn results_are_the_recorded_ones() {
    let example = Example::new();
    let recorded = include_str!("golden.txt");
    let mut actual = String::new();
    for line in recorded.lines().filter(|line| !line.starts_with("    ")) {
        let _ = writeln!(actual, "{line}");
        let _ = match example.parse(line).map(|it| it.evaluate(&example)) {
            _ if line.is_empty() || line.starts_with('#') => continue,
            Ok(Ok(Value::Text(text))) => writeln!(actual, "    {text:?}"),
            Ok(Ok(value)) => writeln!(actual, "    {value}"),
            Ok(Err(error)) => writeln!(actual, "    fails: {error}"),
            Err(error) => writeln!(actual, "    refused: {error}"),
        };
    }

    if std::env::var_os("UPDATE_GOLDEN").is_some() {
        let path = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/golden.txt");
        return std::fs::write(path, actual).expect("the file is writable");
    }
    assert_eq!(actual, recorded);
}

#[test]
fn long_and_deep_expressions_are_refused_on_a_small_stack() {
    let check = || {
        let nested =
            |open: &str, close: &str| format!("{}1{}", open.repeat(150), close.repeat(150));
        let sources = [
            nested("(1+", ")"),
            nested("[", "]"),
            nested("int(", ")"),
            format!("1{}", "+1".repeat(CHARS_MAX / 2 - 1)),
            nested("", ".a"),
            nested("", "[0]"),
            nested("a?b:", ""),
            format!("'{}'", "a".repeat(CHARS_MAX)),
        ];
        for source in sources {
            assert!(Expression::parse(&source).is_err(), "{source}");
        }

        let example = Example::new();
        let longest =
            [format!("{}true", "false||".repeat(140)), format!("{}true", "!".repeat(990))];
        let deepest = format!("{}1{} == 1", "int(".repeat(28), ")".repeat(28));
        for source in longest.into_iter().chain([deepest, nested("(", ")") + " == 1"]) {
            let result = example.parse(&source).and_then(|it| it.evaluate(&example));
            assert_eq!(result, Ok(Value::Boolean(true)), "{source}");
        }
    };
    // A node's threads have 2 MiB. The unoptimised interpreter needs about 42 KiB for each level.
    let thread = std::thread::Builder::new().stack_size(1_536 << 10).spawn(check);
    thread.expect("the thread starts").join().expect("the checks pass");
}

fn random_source(random: &mut fastrand::Rng, depth: u32) -> String {
    const LEAVES: &str = "0 1 -1 9223372036854775807 -9223372036854775808 0.0 2.5 1e308 true '' 'ö' '5001' caller \
        number waited_seconds vars.amount vars.note vars.unset now.hour queues.north.open vars tables.branches";
    const FORMS: &str = "(A+A) (A-A) (A*A) (A/A) (A%A) (A<A) (A==A) (A&&A) (A||A) (!A) (-A) (A?A:A) int(A) double(A) \
        string(A) bool(A) size(A) A.substring(A) A.substring(A,A) A.split(A)[A] A.indexOf(A) A.lastIndexOf(A) \
        A.trim() (A\tin\t[A,A]) (A\tin\tA) tables.branches[A].rate tables.branches[A].queue queues[A].ready";

    let choices: Vec<&str> =
        if depth == 0 || random.u8(..3) == 0 { LEAVES } else { FORMS }.split(' ').collect();
    let mut parts = choices[random.usize(..choices.len())].split('A');
    let first = parts.next().unwrap_or_default().to_owned();
    parts.fold(first, |source, part| source + &random_source(random, depth - 1) + part)
}

#[test]
fn accepted_expression_has_no_type_error_and_reveals_no_data() {
    let example = Example::new();
    let mut random = fastrand::Rng::with_seed(1);
    let mut accepted = 0;
    for _ in 0..30_000 {
        let source = random_source(&mut random, 3);
        // A damaged source must not panic either.
        let _ = source.get(random.usize(..source.len())..).map(Expression::parse);

        let Ok(expression) = example.parse(&source) else { continue };
        accepted += usize::from(source.contains('('));
        if let Err(error) = expression.evaluate(&example) {
            let error = error.to_string();
            assert!(!error.contains("wrong type") && !error.contains(PRIVATE), "{source}: {error}");
        }
    }
    assert!(accepted > 1_000, "{accepted}");
}
