//! Tests row declarations on both engines.

use api_types::TenantName;

use super::*;
use crate::testing::TestDatabase;

/// 2026-01-31T09:00:00Z.
const START_MS: u64 = 1_769_850_000_000;

sql_row! {
    #[derive(Debug, Clone, Default, PartialEq)]
    struct Wait: Encode {
        shard: String = "awaited_shard",
        until_ms: u64 as Wrapping = "awaited_ms",
    }

    #[derive(Debug, Clone, Default, PartialEq)]
    struct Position: Encode {
        tenant: TenantName,
        wait: Option<Wait>,
        position: u64,
        reported_position: u32,
        written_ms: u64 as Time = "written_at",
        number_key: Vec<u8> as Hex,
    }

    #[derive(Debug, PartialEq)]
    struct Caller {
        calls: u64,
        name: String as OrDefault,
        is_known: bool,
    }
}

#[tokio::test]
async fn declared_row_is_written_and_read_back() {
    for test in TestDatabase::both() {
        let db = test.open();
        let waiting = Position {
            tenant: TenantName::new("acme").into_owned(),
            wait: Some(Wait { shard: "a/1".into(), until_ms: u64::MAX }),
            position: 7,
            reported_position: 3,
            written_ms: START_MS,
            number_key: vec![0, 255],
        };
        let idle = Position { tenant: TenantName::DEFAULT.into_owned(), ..Position::default() };
        let mut tx = db.begin().await.expect("a transaction begins");
        let rows = vec![encode(&waiting, []), encode(&idle, [])];
        let inserted = tx.insert_returning("journal_positions", rows, "RETURNING @columns").await;
        assert_eq!(inserted, Ok(vec![waiting.clone(), idle.clone()]));

        // An upsert keeps the constant columns, and an update writes all.
        let advanced = Position { position: 8, wait: None, ..waiting };
        let rows = vec![encode(&Position { written_ms: 1, ..advanced.clone() }, [])];
        assert_eq!(
            tx.upsert("journal_positions", &["tenant"], &["written_at"], rows).await,
            Ok(())
        );
        let changed = Position { written_ms: 1, ..idle };
        assert_eq!(tx.update("journal_positions", "tenant", encode(&changed, [])).await, Ok(()));

        let sql = "SELECT p.@columns FROM journal_positions p
            JOIN journal_positions other ON other.tenant = p.tenant WHERE p.tenant = $1";
        // The default tenant is stored as `main`.
        let keys = vec![vec!["acme".into()], vec!["main".into()]];
        assert_eq!(tx.fetch_each(sql, keys).await, Ok(vec![advanced, changed]));
    }
}

#[tokio::test]
async fn columns_are_found_by_name_and_checked() {
    for test in TestDatabase::both() {
        let db = test.open();
        let read = async |list: &str| db.fetch_one::<Caller>(&format!("SELECT {list}"), &[]).await;
        let caller = read("TRUE AS is_known, 'x' AS other, NULL AS name, 2 AS calls").await;
        assert_eq!(caller, Ok(Caller { calls: 2, name: String::new(), is_known: true }));

        for (list, reason) in [
            ("'Ada' AS name", "has no column calls"),
            ("1 AS calls, 2 AS calls, 'Ada' AS name", "has several columns calls"),
            ("NULL AS calls, 'Ada' AS name", "calls has NULL where an unsigned integer is"),
            ("'555' AS calls, 'Ada' AS name", "calls has text where an unsigned integer is"),
            ("-555 AS calls, 'Ada' AS name", "calls has an integer where an unsigned integer is"),
            ("CAST(1 AS REAL) AS calls, '' AS name", "calls has a floating-point number where"),
            ("1 AS calls, 555 AS name", "name has an integer where text is expected"),
        ] {
            let error =
                read(&format!("{list}, TRUE AS is_known")).await.expect_err(list).to_string();
            assert!(error.contains(reason), "{list}: {error}");
            assert!(!error.contains("555") && !error.contains("Ada"), "{error}");
        }
        assert!(read("1 AS calls, '' AS name, 2 AS is_known").await.is_err());

        // A single value is checked too, as are the numbers of rows and columns.
        let sql = "SELECT MAX(started_at) FROM stored_contacts";
        assert!(db.fetch_one::<Time>(sql, &[]).await.is_err());
        assert!(matches!(db.fetch_one::<Option<Time>>(sql, &[]).await, Ok(None)));
        assert!(db.fetch_one::<Time>("SELECT 'yesterday'", &[]).await.is_err());
        assert!(db.fetch_one::<i64>("SELECT 1, 2", &[]).await.is_err());
        assert!(db.fetch_one::<i64>("SELECT 1 WHERE FALSE", &[]).await.is_err());
        assert_eq!(db.fetch_optional::<i64>("SELECT 1 WHERE FALSE", &[]).await, Ok(None));
    }
}

#[test]
fn several_rows_are_an_error_where_one_is_expected() {
    assert_eq!(only(vec![1]), Ok(1));
    let error = only(vec![1, 2]).expect_err("there are two rows").to_string();
    assert!(error.contains("2 rows instead of one"), "{error}");
}

#[test]
fn damaged_hexadecimal_or_json_text_is_an_error() {
    sql_row! {
        #[derive(Debug, PartialEq)]
        struct Stored { key: Vec<u8> as Hex, queues: Vec<String> as JsonText }
    }
    let read = |key: &str, queues: &str| {
        let names = vec!["key".to_owned(), "queues".to_owned()];
        let rows = vec![vec![key.into(), queues.into()]];
        ResultSet { names, rows, changed: 0 }.decode::<Stored>()
    };

    let stored = Stored { key: vec![0, 255], queues: vec!["sales".to_owned()] };
    assert_eq!(read("00ff", r#"["sales"]"#), Ok(vec![stored]));
    for (key, queues) in [("00zz", "[]"), ("00f", "[]"), ("00ff", r#"["sales""#)] {
        assert!(read(key, queues).is_err(), "{key} {queues}");
    }
}
