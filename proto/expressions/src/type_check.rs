//! Refuses whatever is outside the subset, and operands of the wrong type. The library has no type
//! checker, so `vars.amount == 5` would otherwise be false for every call, without an error.

use cel::{
    IdedExpr,
    common::ast::{CallExpr, Expr, LiteralValue, operators},
};
use core_types::v1::{ColumnType, Table};

use crate::facts::{
    CALL_FIELDS, Fields, MESSAGE_FIELDS, QUEUE_FIELDS, SCHEDULE_FIELDS, TIME_FIELDS, call_field,
    read_field,
};
use crate::{CallField, Error, Purpose, Reads, Value, constants};

/// Each function's name, whether it is called on its first argument, its parameters and its result.
/// No result is much longer than the arguments.
const FUNCTIONS: [(&str, bool, &[Scalar], Scalar); 22] = {
    use Scalar::{Boolean, Decimal, Integer, Text};
    [
        ("int", false, &[Text], Integer),
        ("int", false, &[Integer], Integer),
        ("int", false, &[Decimal], Integer),
        ("double", false, &[Text], Decimal),
        ("double", false, &[Integer], Decimal),
        ("double", false, &[Decimal], Decimal),
        ("string", false, &[Text], Text),
        ("string", false, &[Integer], Text),
        ("string", false, &[Decimal], Text),
        ("string", false, &[Boolean], Text),
        ("bool", false, &[Text], Boolean),
        ("bool", false, &[Boolean], Boolean),
        ("contains", true, &[Text, Text], Boolean),
        ("startsWith", true, &[Text, Text], Boolean),
        ("endsWith", true, &[Text, Text], Boolean),
        ("indexOf", true, &[Text, Text], Integer),
        ("lastIndexOf", true, &[Text, Text], Integer),
        ("lowerAscii", true, &[Text], Text),
        ("upperAscii", true, &[Text], Text),
        ("trim", true, &[Text], Text),
        ("substring", true, &[Text, Integer], Text),
        ("substring", true, &[Text, Integer, Integer], Text),
    ]
};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Scalar {
    Boolean,
    Integer,
    Decimal,
    Text,
    /// A cell of a table that is not known. It suits every operator.
    Unknown,
}

#[derive(Clone, Copy)]
enum Type<'t> {
    Scalar(Scalar),
    List(Scalar),
    Variables,
    Tables,
    Table(Option<&'t Table>),
    Row(Option<&'t Table>),
    Queues,
    Queue,
    Schedules,
    Schedule,
    Switches,
    Message,
    Form,
    Now,
}

struct Checker<'a, 't> {
    source: &'a str,
    table_named: &'a dyn Fn(&str) -> Option<&'t Table>,
    reads: Reads,
    depth: u16,
}

/// Checks an expression, and returns what it reads.
pub(crate) fn check<'t>(
    source: &str,
    tree: &IdedExpr,
    purpose: Purpose,
    table_named: &dyn Fn(&str) -> Option<&'t Table>,
) -> Result<Reads, Error> {
    let mut checker = Checker { source, table_named, reads: Reads::default(), depth: 0 };
    let result = checker.scalar(tree)?;
    let wanted = match purpose {
        Purpose::Condition => Scalar::Boolean,
        Purpose::Name if result == Scalar::Integer => Scalar::Integer,
        Purpose::Name => Scalar::Text,
        Purpose::Integer => Scalar::Integer,
        Purpose::Value => result,
    };
    if !result.suits(wanted) {
        return fail(format!("the result is {}, but must be {}", result.noun(), wanted.noun()));
    }
    Ok(checker.reads)
}

impl<'t> Checker<'_, 't> {
    /// The parser does not limit a chain such as `1 + 1 + 1`, whose tree is as deep as it is long.
    fn type_of(&mut self, tree: &IdedExpr) -> Result<Type<'t>, Error> {
        if self.depth == crate::DEPTH_MAX {
            return fail(format!("the expression is nested more than {} deep", self.depth));
        }
        self.depth += 1;
        let result = self.type_of_node(tree);
        self.depth -= 1;
        result
    }

    fn type_of_node(&mut self, tree: &IdedExpr) -> Result<Type<'t>, Error> {
        match &tree.expr {
            Expr::Literal(LiteralValue::Boolean(_)) => Ok(Type::Scalar(Scalar::Boolean)),
            Expr::Literal(LiteralValue::Int(_)) => Ok(Type::Scalar(Scalar::Integer)),
            Expr::Literal(LiteralValue::Double(_)) => Ok(Type::Scalar(Scalar::Decimal)),
            Expr::Literal(LiteralValue::String(_)) => Ok(Type::Scalar(Scalar::Text)),
            Expr::Literal(LiteralValue::Null) => {
                fail("null is not supported; test with has(vars.NAME), or KEY in tables.NAME")
            }
            Expr::Literal(LiteralValue::Bytes(_) | LiteralValue::UInt(_)) => {
                fail("bytes and unsigned integers are not supported")
            }

            Expr::Ident(name) => self.identifier(name),
            Expr::Select(select) => {
                let parent = self.type_of(&select.operand)?;
                let member = self.member(parent, Some(&select.field))?;
                Ok(if select.test { Type::Scalar(Scalar::Boolean) } else { member })
            }
            Expr::List(list) => {
                let mut items = Scalar::Unknown;
                for item in &list.elements {
                    items = common_type("a list", items, self.scalar(item)?)?;
                }
                Ok(Type::List(items))
            }
            Expr::Call(call) => self.call(call),

            Expr::Comprehension(_) => {
                fail("all, exists, exists_one, filter and map are not supported; use `in`")
            }
            Expr::Map(_) | Expr::Struct(_) | Expr::Unspecified => {
                fail("maps and messages are not supported; use a Table document")
            }
        }
    }

    fn scalar(&mut self, tree: &IdedExpr) -> Result<Scalar, Error> {
        match self.type_of(tree)? {
            Type::Scalar(scalar) => Ok(scalar),
            Type::List(_) => fail("a list is used as one value; use `in`, or an index such as [0]"),
            Type::Table(_) => fail("a table is used as one value; add [KEY].COLUMN"),
            Type::Row(_) => fail("a row is used as one value; add .COLUMN"),
            Type::Variables
            | Type::Tables
            | Type::Queues
            | Type::Schedules
            | Type::Switches
            | Type::Form => fail(
                "vars, tables, queues, schedules, switches and form need a name, as in vars.account",
            ),
            Type::Queue => fail(format!("a queue needs a field: {}", names(QUEUE_FIELDS))),
            Type::Schedule => fail(format!("a schedule needs a field: {}", names(SCHEDULE_FIELDS))),
            Type::Message => fail(format!("message needs a field: {}", names(MESSAGE_FIELDS))),
            Type::Now => fail(format!("now needs a field: {}", names(TIME_FIELDS))),
        }
    }

    fn identifier(&mut self, name: &str) -> Result<Type<'t>, Error> {
        if let Some(field) = call_field(name) {
            self.reads.call.push(field);
            let is_integer = field == CallField::WaitedSeconds;
            return Ok(Type::Scalar(if is_integer { Scalar::Integer } else { Scalar::Text }));
        }
        match name {
            "vars" => Ok(Type::Variables),
            "tables" => Ok(Type::Tables),
            "queues" => Ok(Type::Queues),
            "schedules" => Ok(Type::Schedules),
            "switches" => Ok(Type::Switches),
            "now" => Ok(Type::Now),
            "message" | "form" => {
                self.reads.has_message = true;
                Ok(if name == "form" { Type::Form } else { Type::Message })
            }
            _ if self.source.contains(&format!("-{name}")) => fail(format!(
                "{name} is unknown; write a name with a hyphen in brackets, as in vars['a-{name}']"
            )),
            _ => {
                let fields = CALL_FIELDS.map(|(name, _)| name).join(", ");
                fail(format!(
                    "{name} is unknown; write a variable as vars.{name}, a name with a hyphen as \
                     vars['a-b'] and text in quotes, or use {fields}, now, message, form, queues, schedules, switches or tables"
                ))
            }
        }
    }

    /// Returns the type of `parent.name`. `name` is `None` if it is computed.
    fn member(&mut self, parent: Type<'t>, name: Option<&str>) -> Result<Type<'t>, Error> {
        // A name with an escape sequence is not in the source, where the configuration looks for it.
        let name = name.filter(|name| self.source.contains(name));
        let reads = &mut self.reads;
        match (parent, name) {
            (Type::Scalar(_) | Type::List(_), _) => fail("a single value has no fields"),
            (Type::Table(table), _) => Ok(Type::Row(table)),
            (Type::Queues, _) => {
                reads.queues.extend(name.map(str::to_owned));
                reads.has_queues = true;
                Ok(Type::Queue)
            }
            (_, Some("")) => fail("the name in the brackets is empty"),
            (_, None) => fail("only a row's key and a queue's name can be computed"),

            (Type::Variables, Some(name)) => {
                reads.variables.push(name.to_owned());
                Ok(Type::Scalar(Scalar::Text))
            }
            (Type::Tables, Some(name)) => {
                reads.tables.push(name.to_owned());
                Ok(Type::Table((self.table_named)(name)))
            }
            (Type::Schedules, Some(name)) => {
                reads.schedules.push(name.to_owned());
                Ok(Type::Schedule)
            }
            (Type::Switches, Some(name)) => {
                reads.switches.push(name.to_owned());
                Ok(Type::Scalar(Scalar::Boolean))
            }
            (Type::Form, Some(name)) => {
                reads.questions.push(name.to_owned());
                Ok(Type::Scalar(Scalar::Text))
            }
            (Type::Message, Some(name)) => field_type("message", MESSAGE_FIELDS, name),
            (Type::Row(None), Some(_)) => Ok(Type::Scalar(Scalar::Unknown)),
            (Type::Row(Some(table)), Some(name)) => column_type(table, name),
            (Type::Queue, Some(name)) => field_type("a queue", QUEUE_FIELDS, name),
            (Type::Schedule, Some(name)) => field_type("a schedule", SCHEDULE_FIELDS, name),
            (Type::Now, Some(name)) => field_type("now", TIME_FIELDS, name),
        }
    }

    /// Returns the type of `parent[key]`.
    fn index(&mut self, parent: Type<'t>, key: &IdedExpr) -> Result<Type<'t>, Error> {
        let key_type = self.scalar(key)?;
        match parent {
            Type::List(item) if key_type.suits(Scalar::Integer) => Ok(Type::Scalar(item)),
            Type::List(_) => fail("the index of a list must be an integer"),
            _ if !key_type.suits(Scalar::Text) => {
                fail("a key or a name must be text; put it in quotes, or use string()")
            }
            _ => match &key.expr {
                Expr::Literal(LiteralValue::String(name)) => {
                    self.member(parent, Some(name.inner()))
                }
                _ => self.member(parent, None),
            },
        }
    }

    fn call(&mut self, call: &CallExpr) -> Result<Type<'t>, Error> {
        let name = call.func_name.as_str();
        constants::check_comparison(call)?;
        match (name, call.target.as_deref(), call.args.as_slice()) {
            (operators::INDEX, None, [parent, key]) => {
                let parent = self.type_of(parent)?;
                self.index(parent, key)
            }
            (operators::IN, None, [item, container]) => {
                match self.type_of(container)? {
                    Type::List(items) => drop(comparable("in", self.scalar(item)?, items)?),
                    Type::Scalar(_) => return fail("`in` needs a list; for text, use contains()"),
                    container => drop(self.index(container, item)?),
                }
                Ok(Type::Scalar(Scalar::Boolean))
            }
            ("size", Some(list), []) | ("size", None, [list]) => match self.type_of(list)? {
                Type::List(_) | Type::Scalar(Scalar::Text | Scalar::Unknown) => {
                    Ok(Type::Scalar(Scalar::Integer))
                }
                _ => fail("size needs text or a list"),
            },

            (_, target, arguments) => {
                let types = target.into_iter().chain(arguments).map(|it| self.scalar(it));
                let types = types.collect::<Result<Vec<_>, _>>()?;
                match (name, types.as_slice()) {
                    ("split", [text, separator])
                        if target.is_some()
                            && text.suits(Scalar::Text)
                            && separator.suits(Scalar::Text) =>
                    {
                        Ok(Type::List(Scalar::Text))
                    }
                    _ => operator_result(name, &types)
                        .unwrap_or_else(|| function_result(name, target.is_some(), &types))
                        .map(Type::Scalar),
                }
            }
        }
    }
}

/// Returns the type of an operator's result, or `None` if `name` is not an operator.
fn operator_result(name: &str, operands: &[Scalar]) -> Option<Result<Scalar, Error>> {
    use operators::*;

    let symbol = name.trim_matches('_');
    let is_number = |it: Scalar| it.suits(Scalar::Integer) || it == Scalar::Decimal;
    let require = |is_met: bool, result: Scalar, what: &str| match is_met {
        true => Ok(result),
        false => fail(format!("{symbol} needs {what}")),
    };
    let are_booleans = operands.iter().all(|it| it.suits(Scalar::Boolean));

    Some(match (name, operands) {
        (LOGICAL_AND | LOGICAL_OR | LOGICAL_NOT, _) => {
            require(are_booleans, Scalar::Boolean, "conditions, such as vars.vip == 'yes'")
        }
        (EQUALS | NOT_EQUALS | LESS | LESS_EQUALS | GREATER | GREATER_EQUALS, &[left, right]) => {
            comparable(symbol, left, right)
        }
        (CONDITIONAL, &[test, yes, no]) if test.suits(Scalar::Boolean) => {
            common_type("?:", yes, no)
        }
        (CONDITIONAL, _) => fail("? needs a condition before it"),
        (NEGATE, &[operand]) => require(is_number(operand), operand, "a number"),
        (ADD | SUBSTRACT | MULTIPLY | DIVIDE | MODULO, &[left, right]) => {
            common_type(symbol, left, right).and_then(|both| match name {
                ADD => require(both != Scalar::Boolean, both, "numbers or texts"),
                MODULO => require(both.suits(Scalar::Integer), both, "integers"),
                _ => require(is_number(both), both, "numbers; convert text with int()"),
            })
        }
        _ => return None,
    })
}

fn function_result(name: &str, is_method: bool, arguments: &[Scalar]) -> Result<Scalar, Error> {
    let overloads = || FUNCTIONS.iter().filter(|(known, ..)| *known == name);
    let found = overloads().find(|(_, takes_target, parameters, _)| {
        *takes_target == is_method
            && parameters.len() == arguments.len()
            && arguments.iter().zip(*parameters).all(|(it, wanted)| it.suits(*wanted))
    });
    if let Some((.., result)) = found {
        return Ok(*result);
    }

    if name == "split" || overloads().next().is_some() {
        let nouns: Vec<&str> = arguments.iter().map(|it| it.noun()).collect();
        let style = if is_method { "as a method" } else { "as a function" };
        return fail(format!("{name} cannot be called {style} with ({})", nouns.join(", ")));
    }
    let mut known: Vec<&str> = FUNCTIONS.iter().map(|(name, ..)| *name).collect();
    known.dedup();
    fail(format!(
        "the function {name} is not supported; use has, size, split, {}",
        known.join(", ")
    ))
}

/// Checks a comparison. Unlike a calculation, it may mix integers with decimals.
fn comparable(symbol: &str, left: Scalar, right: Scalar) -> Result<Scalar, Error> {
    let is_number = |it| matches!(it, Scalar::Integer | Scalar::Decimal);
    if !(is_number(left) && is_number(right)) {
        common_type(symbol, left, right)?;
    }
    Ok(Scalar::Boolean)
}

fn common_type(symbol: &str, left: Scalar, right: Scalar) -> Result<Scalar, Error> {
    match (left, right) {
        (Scalar::Unknown, both) | (both, Scalar::Unknown) => Ok(both),
        _ if left == right => Ok(left),
        _ => fail(format!(
            "{symbol} mixes {} with {}; convert one with int(), double(), bool() or string()",
            left.noun(),
            right.noun()
        )),
    }
}

fn column_type<'t>(table: &Table, name: &str) -> Result<Type<'t>, Error> {
    let Some(column) = table.columns.iter().find(|it| it.name == name) else {
        let known: Vec<&str> = table.columns.iter().map(|it| it.name.as_str()).collect();
        let table = &table.name;
        return fail(format!(
            "the table {table} has no column {name}, only [{}]",
            known.join(", ")
        ));
    };
    Ok(Type::Scalar(match column.r#type() {
        ColumnType::Text | ColumnType::Unspecified => Scalar::Text,
        ColumnType::Integer => Scalar::Integer,
        ColumnType::Decimal => Scalar::Decimal,
        ColumnType::Boolean => Scalar::Boolean,
    }))
}

fn field_type<'t, T: Default>(
    record: &str,
    fields: Fields<T>,
    name: &str,
) -> Result<Type<'t>, Error> {
    Ok(Type::Scalar(match read_field(fields, &T::default(), name) {
        Some(Value::Boolean(_)) => Scalar::Boolean,
        Some(Value::Integer(_)) => Scalar::Integer,
        Some(Value::Decimal(_)) => Scalar::Decimal,
        Some(Value::Text(_)) => Scalar::Text,
        None => return fail(format!("{record} has no field {name}, only {}", names(fields))),
    }))
}

fn names<T>(fields: Fields<T>) -> String {
    fields.iter().map(|(name, _)| *name).collect::<Vec<_>>().join(", ")
}

fn fail<T>(message: impl Into<String>) -> Result<T, Error> {
    Err(Error::new(message))
}

impl Scalar {
    fn suits(self, wanted: Self) -> bool {
        self == wanted || self == Self::Unknown
    }

    const fn noun(self) -> &'static str {
        match self {
            Self::Boolean => "a boolean",
            Self::Integer => "an integer",
            Self::Decimal => "a decimal",
            Self::Text => "text",
            Self::Unknown => "a cell",
        }
    }
}
