//! Tests importing tables without a cluster.

use api_types::v1::SourceFile;
use config::DocumentStore;
use serde_json::{Value, json};

use super::*;

/// The documents, errors and warnings of an import.
#[derive(Debug)]
struct Imported {
    documents: Vec<Value>,
    errors: Vec<String>,
    warnings: Vec<String>,
}

fn read(text: &str) -> Result<ImportTables, String> {
    ImportFile::read("list.csv", text.as_bytes(), None)?.into_tables(TimeZone::utc(), 2026)
}

/// Imports a file into a cluster that has the configuration `existing`. The errors and warnings
/// include those of the server.
fn try_import(listed: ImportKind, text: &str, existing: &str) -> Result<Imported, String> {
    let file = SourceFile { name: "existing".to_owned(), text: existing.to_owned() };
    let stored = config::check(&DocumentStore::default(), u32::MAX, &[file]);
    let stored = stored.expect("the existing configuration is valid").upserts;
    let existing = ExistingDocuments::new(listed, stored.clone(), String::new());
    let existing = existing.with_names(None, "berlin".to_owned());
    let read = read(text)?;
    let drafts = drafts(listed, &read.tables, &existing).map_err(|errors| errors.join("\n"))?;
    let checked = config::check(&stored.into_iter().collect(), u32::MAX, &drafts.files());
    let to_json = |document| serde_json::to_value(document).expect("the document is valid JSON");
    let errors = drafts.errors(checked.err().unwrap_or_default());
    let cell_warnings = drafts.warnings(Vec::new());
    let warnings = read.warnings.iter().chain(&drafts.notes).cloned();
    Ok(Imported {
        documents: drafts.documents().map(to_json).collect(),
        errors: errors.iter().map(config::format_error).collect(),
        warnings: warnings.chain(cell_warnings.iter().map(config::format_error)).collect(),
    })
}

/// Imports a file that must have no errors.
#[track_caller]
fn import_into(listed: ImportKind, text: &str, existing: &str) -> Imported {
    let imported = try_import(listed, text, existing).expect("the table is usable");
    assert!(imported.errors.is_empty(), "{text}: {:?}", imported.errors);
    imported
}

const EXISTING: &str =
    "{kind: Queue, name: support}\n--- {kind: Queue, name: sales}\n--- {kind: Team, name: service}";
const IN_GERMANY: &str = "{kind: Centre, name: main, country: DE}";

#[track_caller]
fn import_csv(listed: ImportKind, text: &str) -> Vec<Value> {
    import_into(listed, text, EXISTING).documents
}

#[track_caller]
fn assert_mentions(messages: &[String], expected: &str) {
    assert!(messages.iter().any(|message| message.contains(expected)), "{expected}: {messages:#?}");
}

fn names(documents: &[Value]) -> Vec<&str> {
    documents.iter().filter_map(|document| document["name"].as_str()).collect()
}

#[test]
fn calendar_import_includes_all_day_events() {
    let event = |(uid, lines): (usize, &str)| {
        format!(
            "BEGIN:VEVENT\r\nUID:{uid}\r\nDTSTAMP:20260101T000000Z\r\n{lines}\r\nEND:VEVENT\r\n"
        )
    };
    let events = [
        "DTSTART;VALUE=DATE:20261225\r\nDTEND;VALUE=DATE:20261227\r\nSUMMARY:Christ\r\n mas",
        "DTSTART;VALUE=DATE:20250501\r\nSUMMARY:over",
        "DTSTART;VALUE=DATE:19701003\r\nRRULE:FREQ=YEARLY\r\nSUMMARY:each year",
        "DTSTART;VALUE=DATE:19701126\r\nRRULE:FREQ=YEARLY;BYMONTH=11;BYDAY=4TH;UNTIL=20271231\r\nEXDATE;VALUE=DATE:20271125",
        "DTSTART;TZID=Europe/Berlin:20260504T140000\r\nDTEND;TZID=Europe/Berlin:20260504T160000\r\nSUMMARY:training",
        "DTSTART:20260505T000000\r\nDTEND:20260506T000000\r\nSUMMARY:as Outlook has it",
        "DTSTART;VALUE=DATE:20260707\r\nSTATUS:CANCELLED",
    ];
    let body: String = events.into_iter().enumerate().map(event).collect();
    let text = format!(
        "BEGIN:VCALENDAR\r\nVERSION:2.0\r\nX-WR-CALNAME:Feiertage Köln\r\n{body}END:VCALENDAR\r\n"
    );
    let Imported { documents: imported, warnings, .. } =
        import_into(ImportKind::Calendars, &text, "");
    assert!(
        warnings.len() == 1 && warnings[0].ends_with("skipped: \"training\" (line 32)"),
        "{warnings:?}"
    );
    let days = ["2026-12-25..2026-12-26", "10-03", "2026-11-26", "2026-05-05"];
    let dates: serde_json::Map<String, Value> =
        days.iter().map(|day| ((*day).to_owned(), "closed".into())).collect();
    let expected = json!({"kind": "Calendar", "name": "feiertage-koeln", "title": "Feiertage Köln", "dates": dates});
    assert_eq!(imported, [expected]);
    assert!(read("BEGIN:VCALENDAR\nnothing").is_err());

    let text = "Datum;Feiertag\n25.12.2026;Weihnachten\n1. Januar;Neujahr\n";
    let listed = import_csv(ImportKind::Calendars, text);
    assert_eq!(listed[0]["name"], "berlin");
    assert_eq!(listed[0]["dates"], json!({"25.12.2026": "closed", "1. Januar": "closed"}));
}

#[test]
fn delimiter_is_detected() {
    for text in [
        "number,queue\n5000,support\n5001,sales\n",
        "number;queue\r\n5000;support\r\n5001;sales",
        "number\tqueue\n5000\tsupport\n5001\tsales\n",
        "number|queue\n5000|support\n5001|sales\n",
        "sep=;\nnumber;queue\n5000;support\n5001;sales\n",
        "\"number\",\"queue\"\n\"5000\",\"support\"\n\n\"5001\",\"sales\"\n,\n",
        "Our numbers, as of May\n\nnumber;queue\n5000;support\n5001;sales\n",
    ] {
        let numbers = import_csv(ImportKind::Numbers, text);
        assert_eq!(names(&numbers), ["5000", "5001"], "{text}");
        assert_eq!(numbers[1]["route"]["queue"], "sales", "{text}");
    }
}

#[test]
fn logins_are_derived_from_any_name_columns() {
    for text in [
        "Name\nАнна Ковальская\nO'Neil\n",
        "Имя;Фамилия\nАнна;Ковальская\n;O'Neil\n",
        "Nachname;Vorname\nКовальская;Анна\nO'Neil;\n",
        "Nom;Prénom\nКовальская;Анна\nO'Neil;\n",
        "Full name;Phone\nАнна Ковальская;5\nO'Neil;6\n",
        "login;title\nanna-kovalskaya;Анна\noneil;\n",
        "Name\nanna-kovalskaya\noneil\n",
    ] {
        assert_eq!(
            names(&import_csv(ImportKind::Agents, text)),
            ["anna-kovalskaya", "oneil"],
            "{text}"
        );
    }
}

#[test]
fn full_name_becomes_the_document_title() {
    let agent =
        &import_csv(ImportKind::Agents, "Name,Handy,Team\nАнна Ковальская,0170 1234567,service\n")
            [0];
    let (title, phone, team) = (&agent["title"], &agent["phone"], &agent["team"]);
    assert_eq!(
        (title, phone, team),
        (&json!("Анна Ковальская"), &json!("01701234567"), &json!("service"))
    );
}

#[test]
fn region_rows_are_merged_and_area_codes_become_prefixes() {
    let regions = import_csv(
        ImportKind::Regions,
        "Bundesland;Vorwahl\nBerlin;030\nBrandenburg;0331, 0335\nBrandenburg;03301*\n",
    );
    assert_eq!(regions[0]["numbers"], json!(["030*"]));
    assert_eq!(regions[1]["numbers"], json!(["0331*", "0335*", "03301*"]));
}

#[test]
fn row_numbers_match_the_spreadsheet() {
    let text = "number,queue\n\n5000,support\n5001,\"sa\nles\"\n\n5002,sales\n";
    let read = read(text).expect("the CSV file is parsed");
    let table = &read.tables[0];
    let rows: Vec<u32> = (0..table.row_count()).map(|index| table.row(index).number).collect();
    assert_eq!(rows, [1, 3, 4, 6]);
    let files = drafts(ImportKind::Numbers, &read.tables, &ExistingDocuments::default())
        .expect("the column headers are valid")
        .files();
    let lines: Vec<usize> = (1..)
        .zip(files[0].text.lines())
        .filter(|(_, line)| !line.is_empty())
        .map(|(at, _)| at)
        .collect();
    assert_eq!(lines, [3, 4, 6], "the YAML line numbers match the spreadsheet row numbers");
}

#[test]
fn rows_of_one_caller_are_merged() {
    let text = "company,phone 1,phone 2,priority\nacme,1,2,\nacme,3,1,4\nother,9,,\nacme,,,4\n";
    let callers = import_csv(ImportKind::Callers, text);
    assert_eq!(
        callers[0],
        json!({"kind": "Caller", "name": "acme", "numbers": ["1", "2", "3"], "priority": 4})
    );
    let text = "company,phone,priority\nacme,1,3\nacme,2,4\n";
    let errors = try_import(ImportKind::Callers, text, "").expect("the table is usable").errors;
    assert_eq!(errors.len(), 1);
    assert_mentions(&errors, "conflicting values: 4 in this row and 3 in row 2");
}

#[test]
fn table_without_name_column_is_rejected() {
    let error =
        try_import(ImportKind::Callers, "phone,priority\n1,3\n", "").expect_err("it has no names");
    assert!(error.contains("no name column to identify each row"), "{error}");
}

#[test]
fn unusable_table_is_rejected_with_a_reason() {
    for (text, expected) in [
        ("a,b\n1,2\n", "no header row was found"),
        ("", "no header row was found"),
        (
            "login,password,Passwort\nanna,a,b\n",
            "\"password\" and \"Passwort\" map to the same field",
        ),
        ("login,title\nanna,\"Anna\nben,Ben\n", "row 2: a quote"),
        (
            &format!("login\n\n{}", "x".repeat(200_000)),
            "row 3: a cell has more than 32767 characters",
        ),
        (&format!("login\n{}", ",".repeat(20_000)), "row 2: there are more than 16384 columns"),
    ] {
        let error = try_import(ImportKind::Agents, text, "").expect_err(expected);
        assert!(error.contains(expected), "{error}");
    }
}

#[test]
fn too_many_documents_or_list_entries_are_refused_before_they_are_sent() {
    let rows = |count: usize, row: fn(usize) -> String| (0..count).map(row).collect::<String>();
    for (listed, text, expected) in [
        (
            ImportKind::Regions,
            "region,prefix\n".to_owned() + &rows(1_001, |row| format!("r{row},030\n")),
            "more than 1000 Region documents",
        ),
        (
            ImportKind::Regions,
            "region,prefix\n".to_owned() + &rows(10_001, |row| format!("north,0{row}\n")),
            "Region north has more than 10000 numbers",
        ),
        (
            ImportKind::Callers,
            "name,phone\n".to_owned() + &rows(1_001, |row| format!("acme,030{row}\n")),
            "Caller acme has more than 1000 numbers",
        ),
    ] {
        let error = try_import(listed, &text, "").expect_err(expected);
        assert!(error.contains(expected), "{error}");
    }
}

#[test]
fn totals_row_and_repeated_header_are_ignored() {
    let text = "login,extension\nanna,21\nlogin,extension\nben,22\nTotal,43\n";
    let imported = import_into(ImportKind::Agents, text, "");
    assert_eq!(names(&imported.documents), ["anna", "ben"]);
    assert_mentions(&imported.warnings, "row 5 (totals)");
}

#[test]
fn ambiguous_column_yields_to_a_better_one() {
    for (listed, text, field, expected, ignored) in [
        (
            ImportKind::Agents,
            "Title,First name,Last name\nManager,Anna,Meyer",
            "name",
            json!("anna-meyer"),
            "Title",
        ),
        (
            ImportKind::Agents,
            "Name,Title\nAnna Meyer,Manager",
            "name",
            json!("anna-meyer"),
            "Title",
        ),
        (ImportKind::Agents, "Login,Name,Title\nam,Anna,Dr", "title", json!("Anna"), "Title"),
        (ImportKind::Agents, "User ID,Login\n17,anna", "name", json!("anna"), "User ID"),
        (
            ImportKind::Agents,
            "Number,Login,Phone\n17,anna,0305550",
            "number",
            json!("0305550"),
            "Number",
        ),
        (
            ImportKind::Agents,
            "Login,Department,Team\nanna,IT,service",
            "team",
            json!("service"),
            "Department",
        ),
        (
            ImportKind::Callers,
            "Number,Name,Phone\n10017,acme,0305550",
            "numbers",
            json!(["0305550"]),
            "Number",
        ),
        (
            ImportKind::Callers,
            "Customer,Name,Phone\n10017,acme,0305550",
            "name",
            json!("acme"),
            "Customer",
        ),
        (ImportKind::Numbers, "Number,DID,Queue\n1,5000,sales", "name", json!("5000"), "Number"),
        (
            ImportKind::Regions,
            "Region,Code,Prefix\nBerlin,11,030",
            "numbers",
            json!(["030*"]),
            "Code",
        ),
        (
            ImportKind::Regions,
            "Region,Country code,Area code\nBerlin,49,030",
            "numbers",
            json!(["030*"]),
            "Country code",
        ),
        (
            ImportKind::Calendars,
            "Day,Date\nFriday,2026-12-25",
            "dates",
            json!({"2026-12-25": "closed"}),
            "Day",
        ),
    ] {
        let imported = import_into(listed, text, EXISTING);
        assert_eq!(imported.documents[0][field], expected, "{text}");
        assert_mentions(
            &imported.warnings,
            &format!("ignored the column \"{ignored}\" in favour of"),
        );
    }
    let callers = import_csv(ImportKind::Callers, "Name,Number,Mobile\nacme,0305550,01705550");
    assert_eq!(callers[0]["numbers"], json!(["0305550", "01705550"]));
    for text in ["Name;Vorname;Telefon\nMeyer;Anna;1", "Name;Vorname;Telefon\nAnna Meyer;Anna;1"] {
        for listed in [ImportKind::Agents, ImportKind::Callers] {
            assert_eq!(names(&import_csv(listed, text)), ["anna-meyer"], "{text}");
        }
    }
}

#[test]
fn caller_id_that_cannot_match_is_reported() {
    for (listed, cell, expected) in [
        (ImportKind::Callers, "unknown", "is not a phone number"),
        (ImportKind::Callers, "030 555001 ext. 12", "is not a phone number"),
        (ImportKind::Callers, "030555xxx", "is not a phone number"),
        (ImportKind::Callers, "030*01", "is not a phone number"),
        (ImportKind::Callers, "*", "is not a phone number"),
        (ImportKind::Callers, "Anonymous", "withheld, for anonymous calls"),
        (ImportKind::Callers, "030 5550011 030 5550012", "too many digits"),
        (ImportKind::Callers, "030 555001/02", "may mean several numbers"),
        (ImportKind::Callers, "+030555001", "no valid country code"),
        (ImportKind::Callers, "305550101", "not valid in the country DE"),
        (ImportKind::Regions, "30", "not valid in the country DE"),
        (ImportKind::Regions, "+49 030", "not valid in the country DE"),
        (ImportKind::Regions, "030-039", "may mean several numbers"),
        (ImportKind::Regions, "BE", "is not a phone number"),
    ] {
        let header = if listed == ImportKind::Callers { "Phone" } else { "Prefix" };
        let warnings =
            import_into(listed, &format!("Name,{header}\nx,{cell}"), IN_GERMANY).warnings;
        assert_mentions(&warnings, &format!("list.csv, row 2, column {header}: "));
        assert_mentions(&warnings, expected);
    }
    let valid = "Name;Phone\nx;030 555001, +44 20 7946 0000, 0049 30 555002, 4930555003, 0900*, 00*, withheld";
    assert_eq!(import_into(ImportKind::Callers, valid, IN_GERMANY).warnings, [""; 0]);
    assert_mentions(&import_into(ImportKind::Callers, valid, "").warnings, "set `country`");
    let countries = import_into(ImportKind::Regions, "Country,Country code\nFrance,33", IN_GERMANY);
    assert_eq!(countries.documents[0]["numbers"], json!(["+33*"]));
}

#[test]
fn different_names_stay_apart_and_keep_their_documents() {
    let rows = ["王伟,1", "汪伟,2", "A&B Ltd,3", "A/B Ltd,4", "a&b  LTD,5"];
    let first = import_into(ImportKind::Callers, &format!("name,phone\n{}", rows.join("\n")), "");
    assert_eq!(names(&first.documents), ["wangwei", "wangwei-2", "a-b-ltd", "a-b-ltd-2"]);
    assert_eq!(first.documents[2]["numbers"], json!(["3", "5"]));
    assert_mentions(&first.warnings, "Caller wangwei is a different caller");

    let existing: String =
        first.documents.iter().map(|document| format!("--- {document}\n")).collect();
    let later = "name,phone\nA+B Ltd,6\n汪伟,7\nA/B Ltd,8\nA & B Ltd,3\n";
    let later = import_into(ImportKind::Callers, later, &existing);
    assert_eq!(names(&later.documents), ["a-b-ltd-3", "wangwei-2", "a-b-ltd-2", "a-b-ltd"]);

    let existing = "{kind: Agent, name: wangwei, title: 王伟}";
    let agents = import_into(ImportKind::Agents, "full name\n汪伟\n", existing);
    assert_eq!(names(&agents.documents), ["wangwei-2"]);
}

#[test]
fn a_user_is_matched_by_address_and_never_by_name_alone() {
    let existing =
        "{kind: Agent, name: maria-garcia, title: Maria Garcia, email: maria@example.com}
--- {kind: Agent, name: anna, title: Anna Berg, email: anna@example.com}";
    let text = "Full name,Login\nMaria Garcia,maria2@example.com\nAnna Berg,ANNA@example.com\n";
    assert_eq!(
        names(&import_into(ImportKind::Agents, text, existing).documents),
        ["maria-garcia-2", "anna"]
    );

    for name in ["Maria Garcia", "Anna Berg"] {
        let namesake = try_import(ImportKind::Agents, &format!("Full name\n{name}\n"), existing);
        assert_mentions(&namesake.expect("the table is usable").errors, "--match-names");
    }
}

#[test]
fn references_match_names_and_titles_in_any_case() {
    let existing = "{kind: Queue, name: support}\n--- {kind: Queue, name: VIP, title: Key Accounts}\n\
                    --- {kind: Skill, name: english}\n--- {kind: Team, name: North}";
    let text = "login;queues;skills;team\nanna;SUPPORT, key accounts:2;English:80;north";
    let agent = &import_into(ImportKind::Agents, text, existing).documents[0];
    assert_eq!(agent["queues"], json!([{"name": "support"}, {"name": "VIP", "tier": 2}]));
    assert_eq!((&agent["skills"], &agent["team"]), (&json!({"english": 80}), &json!("North")));

    let twins = "{kind: Queue, name: support}\n--- {kind: Queue, name: Support}";
    let numbers = try_import(ImportKind::Numbers, "number,queue\n1,Support\n2,SUPPORT", twins);
    let errors = numbers.expect("the table is usable").errors;
    assert!(errors.len() == 1 && errors[0].contains("row 3, column queue"), "{errors:?}");
}

#[test]
fn apostrophe_is_kept_in_passwords_and_names() {
    let text = "login,full name,password,extension\na,'t Hooft,'secret,'021\nb,,'0123,\n";
    let imported = import_into(ImportKind::Agents, text, "");
    let expected = json!({"kind": "Agent", "name": "a", "title": "'t Hooft", "password": "'secret", "extension": "021"});
    assert_eq!(imported.documents[0], expected);
    assert_eq!(imported.documents[1]["password"], "'0123");
    assert!(imported.warnings.len() == 1 && imported.warnings[0].contains("row 3"), "{imported:?}");
}

#[test]
fn freepbx_exports_are_recognised() {
    let extensions = "extension,password,name,voicemail,ringtimer,outboundcid,id,tech,dial,user,description,secret,\
        voicemail_email\n\
        101,1234,Anna Meyer,default,0,\"\"\"Sales\"\" <0305550101>\",101,pjsip,PJSIP/101,101,Anna Meyer,f00d,anna@example.com\n\
        102,,Reception,novm,0,hidden,102,pjsip,PJSIP/102,102,Reception,beef,\n";
    let imported = import_into(ImportKind::Agents, extensions, "");
    let expected = [
        json!({"kind": "Agent", "name": "101", "title": "Anna Meyer", "extension": "101", "password": "f00d",
            "number": "0305550101", "mail_to": ["anna@example.com"]}),
        json!({"kind": "Agent", "name": "102", "title": "Reception", "extension": "102", "password": "beef"}),
    ];
    assert_eq!(imported.documents, expected);
    assert_mentions(&imported.warnings, "read as FreePBX extensions");

    let routes = "cidnum,extension,destination,privacyman,description\n\
        ,5550100,\"ext-queues,400,1\",0,Main line\n,5550101,\"ivr-1,s,1\",0,\n\
        5550199,5550100,\"app-blackhole,hangup,1\",0,\n,_555X.,\"ext-queues,400,1\",0,\n";
    let imported = import_into(ImportKind::Numbers, routes, "{kind: Queue, name: \"400\"}");
    let expected = json!({"kind": "Number", "name": "5550100", "title": "Main line", "route": {"queue": "400"}});
    assert_eq!(imported.documents, [expected]);
    for skipped in
        ["rows 3: the destination is not a queue", "rows 4: the route applies only", "rows 5: "]
    {
        assert_mentions(&imported.warnings, skipped);
    }
}

#[test]
fn address_books_are_recognised() {
    let google = "First Name,Middle Name,Last Name,Nickname,Organization Name,Organization Title,Labels,\
        Phone 1 - Label,Phone 1 - Value,Phone 2 - Label,Phone 2 - Value\n\
        Anna,,Meyer,,Acme,Buyer,* myContacts,Work,030 555001 ::: 030 555002,Mobile,0171 555003\n\
        ,,,,Acme,,,Work,030 555000,Main,030 555001\nBen,,,,,,,,,,\n,,,,,,,,030 555009,,\n";
    let old_google = "Name,Given Name,Additional Name,Family Name,Priority,Phone 1 - Type,Phone 1 - Value,\
        Phone 2 - Type,Phone 2 - Value,Organization 1 - Name\n\
        Anna Meyer,Anna,,Meyer,High,Work,030 555001 ::: 030 555002,Mobile,0171 555003,Acme\n\
        ,,,,,Work,030 555000,Main,030 555001,Acme\nBen,Ben,,,,,,,,\n,,,,,,030 555009,,,\n";
    let outlook_rows = "Dr,Anna,,Meyer,Acme,030 555099,030 555001,030 555002,,0171 555003,Normal\n\
        ,,,,Acme,,030 555000,,030 555001,,Normal\n,Ben,,,,,,,,,Normal\n,,,,,,030 555009,,,,Normal\n";
    let outlook = format!(
        "Title,First Name,Middle Name,Last Name,Company,Business Fax,Business Phone,Business Phone 2,\
         Company Main Phone,Mobile Phone,Priority\n{outlook_rows}"
    );
    let german_outlook = format!(
        "Anrede,Vorname,Weitere Vornamen,Nachname,Firma,Fax geschäftlich,Telefon geschäftlich,\
         Telefon geschäftlich 2,Telefon Firma,Mobiltelefon,Priorität\n{outlook_rows}"
    );
    let russian_outlook = format!(
        "Обращение,Имя,Отчество,Фамилия,Организация,Рабочий факс,Рабочий телефон,Домашний телефон,\
         Основной телефон организации,Телефон переносной,Важность\n{outlook_rows}"
    );
    let expected = [
        json!({"kind": "Caller", "name": "anna-meyer", "title": "Anna Meyer",
            "numbers": ["030555001", "030555002", "0171555003"]}),
        json!({"kind": "Caller", "name": "Acme", "numbers": ["030555000"]}),
        json!({"kind": "Caller", "name": "030555009", "numbers": ["030555009"]}),
    ];
    for text in [google, old_google, &outlook, &german_outlook, &russian_outlook] {
        let imported = import_into(ImportKind::Callers, text, "");
        assert_eq!(imported.documents, expected, "{text}");
        assert_mentions(&imported.warnings, "skipped rows 4: the contact has no phone number");
        assert_mentions(&imported.warnings, "skipped 030555001, which Caller anna-meyer has too");
    }
    let staff: Vec<&str> = outlook.lines().take(2).collect();
    let expected = json!({"kind": "Agent", "name": "anna-meyer", "title": "Anna Meyer", "number": "030555001",
        "phone": "0171555003"});
    assert_eq!(import_csv(ImportKind::Agents, &staff.join("\n")), [expected]);
}

#[test]
fn amazon_connect_users_are_recognised() {
    let text = "first name,last name,email address,password,user login,routing profile name,\
        security_profile_name_1|security_profile_name_2,phone type (soft/desk),phone number,\
        soft phone auto accept (yes/no),ACW timeout (seconds)\n\
        Anna,Meyer,anna@example.com,Secret123,ameyer,Service,Agent|Admin,desk,+12125550101,no,30\n\
        Ben,Roth,,,broth@example.com,Basic Routing Profile,Agent,soft,+12125550102,yes,0\n";
    let imported = import_into(ImportKind::Agents, text, EXISTING);
    let expected = [
        json!({"kind": "Agent", "name": "ameyer", "title": "Anna Meyer", "password": "Secret123",
            "team": "service", "phone": "+12125550101", "wrap_up_seconds": 30}),
        json!({"kind": "Agent", "name": "broth", "title": "Ben Roth", "wrap_up_seconds": 0}),
    ];
    assert_eq!(imported.documents, expected);
    assert_mentions(&imported.warnings, "no team was set for \"Basic Routing Profile\"");
}

#[test]
fn email_logins_become_login_names_and_find_their_agents_again() {
    let existing = "{kind: Agent, name: a17, login_name: Ben@example.com}
--- {kind: Agent, name: anna-meyer, title: Anna Meyer, login_name: anna@example.com}";
    let text = "Login,Full name\nben@example.com,Ben Roth\nanna.m@example.com,Anna Meyer\ncleo@example.com,\n";
    let imported = import_into(ImportKind::Agents, text, existing).documents;
    assert_eq!(names(&imported), ["a17", "anna-meyer-2", "cleo"]);
    assert_eq!(imported[0]["title"], "Ben Roth");
    assert_eq!(imported[1]["login_name"], "anna.m@example.com");
}
