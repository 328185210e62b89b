//! Tests the layouts of other products, and columns that the user has mapped.

use super::{
    tests::{file, of_queue},
    *,
};

fn mapped(columns: &str) -> ReadOptions {
    let pairs = columns.split(',').filter_map(|pair| pair.split_once('='));
    let columns = pairs.map(|(a, b)| ChosenColumn { column: a.into(), meaning: b.into() });
    ReadOptions { columns: columns.collect(), ..of_queue() }
}

fn history(text: &str, options: &ReadOptions) -> Vec<String> {
    let rows = read_history(&file(text), options).expect(text).intervals;
    let line = |it: &HistoryFileRow| {
        format!("{}|{}|{}|{}|{}", it.queue, it.media_type, it.start, it.calls, it.aht_seconds)
    };
    rows.iter().map(line).collect()
}

fn shifts(text: &str, options: &ReadOptions) -> Vec<String> {
    let rows = read_shifts(&file(text), options).expect(text).shifts;
    let line = |it: &ShiftFileRow| {
        [&*it.agent, &it.agent_alternative, &it.start, &it.end, &it.activity].join("|")
    };
    rows.iter().map(line).collect()
}

#[test]
fn genesys_rows_are_added_up_and_a_duplicate_is_kept_apart() {
    let text = "Interval Start UTC Date,Queue,Media Type,Skill Set,Language,Offered,\
                Interactions Handled,Total Handle Time
                2026-05-04T08:00:00Z,Sales,Voice,a|||b,German,12,10,1000
                2026-05-04T08:00:00Z,Sales,Voice,a|||b,French,31,30,9000
                2026-05-04T08:00:00Z,Sales,Voice,,Greek,1,0,0
                2026-05-04T08:00:00Z,Help,Email,,,200,200,100000
                2026-05-04T08:00:00Z,Help,Email,,,2,2,10";
    assert_eq!(
        history(text, &of_queue()),
        [
            "Sales|voice|2026-05-04T08:00:00+00:00|44|250",
            "Help|email|2026-05-04T08:00:00+00:00|200|500",
            "Help|email|2026-05-04T08:00:00+00:00|2|5",
        ]
    );
}

#[test]
fn amazon_connect_and_calabrio_name_their_queues() {
    let amazon = "QueueName,QueueId,ChannelType,TimeStamp,IntervalDuration,IncomingContactVolume,\
                  AverageHandleTime,ContactsHandled
                  A,1,VOICE,2026-05-04T08:00:00Z,30mins,20,180,18
                  B,2,CHAT,2026-05-04T08:00:00Z,30mins,5,400,5";
    assert_eq!(history(amazon, &of_queue())[1], "B|chat|2026-05-04T08:00:00+00:00|5|400");
    assert_eq!(read_history(&file(amazon), &of_queue()).expect(amazon).interval_minutes, 30);

    let calabrio = "15;20260504;00:00;7;Sales;200;2;;0;200;90;9;30000;40000;20;9;4;17;0;0;1";
    let calabrio = format!("{calabrio}\n{}", calabrio.replace("00:00", "00:15"));
    assert_eq!(
        history(&calabrio, &ReadOptions::default())[0],
        "Sales||2026-05-04 00:00:00|202|350"
    );
}

#[test]
fn single_calls_become_quarter_hours() {
    let rows = "1,2026-05-04 09:00:10,100,20\n2,2026-05-04 09:14:59,200,40\n3,2026-05-04 09:14:00,,\n\
                4,2026-05-04 09:15:00,60,0";
    let columns = mapped("Talk=aht_seconds,Wrap=aht_seconds");
    let expected = ["||2026-05-04 09:00:00|3|180", "||2026-05-04 09:15:00|1|60"];
    assert_eq!(history(&format!("Call ID,Start,Talk,Wrap\n{rows}"), &columns), expected);

    let unknown = format!("No,Start,Talk,Wrap\n{rows}");
    assert!(read_history(&file(&unknown), &columns).is_err());
    assert_eq!(history(&unknown, &ReadOptions { rows_are_calls: true, ..columns }), expected);
}

#[test]
fn teams_and_nice_schedules_keep_their_zones_and_exceptions() {
    let teams = "Member,Work Email,Group,Start Date,Start Time,End Date,End Time
                 Anna Berg,anna@example.com,Support,1/14/2027,22:00,1/15/2027,06:00";
    assert_eq!(
        shifts(teams, &of_queue()),
        ["anna@example.com|Anna Berg|2027-01-14 22:00:00|2027-01-15 06:00:00|"]
    );
    for date in ["01142027", "1142027", "14012027", "011427", "20270114"] {
        let nice = format!(
            "#Fields:schedDate|TZ|muID|logonID|agentName|exception|start|stop\n#sort:muID|start\n\
             {date}|Asia/Manila|7|4711|Berg, Anna|Vacation|09:00|17:00"
        );
        let [start, end] = ["09", "17"].map(|hour| format!("2027-01-14 {hour}:00:00[Asia/Manila]"));
        assert_eq!(shifts(&nice, &of_queue()), [format!("Berg, Anna|4711|{start}|{end}|Vacation")]);
    }
    let both = "Vorname;Name;Datum;Von;Bis;Activity;Exception;Time zone
                Anna;Berg;14.01.2027;9:00;17:00;Phones;Sick;UTC+8\nKim;Lee;14.01.2027;9;17;Phones;-;";
    assert_eq!(
        shifts(both, &ReadOptions { time_zone: "Europe/Lisbon".into(), ..of_queue() }),
        [
            "Anna Berg||2027-01-14T09:00:00+08:00|2027-01-14T17:00:00+08:00|Sick",
            "Kim Lee||2027-01-14 09:00:00[Europe/Lisbon]|2027-01-14 17:00:00[Europe/Lisbon]|Phones",
        ]
    );
}

#[test]
fn grid_has_a_column_for_each_day() {
    let roster =
        "Week,2027-01-14,2027-01-16\n,2027-01-14,2027-01-15,2027-01-16,Hours\nanna,9-17,,off,8";
    assert_eq!(
        shifts(roster, &of_queue()),
        ["anna||2027-01-14 09:00:00|2027-01-14 17:00:00|", "anna||2027-01-16||off"]
    );
    assert_eq!(
        history("Time,04.05.2026,05.05.2026\n09:00,7,8\nTotal,7,8", &of_queue()),
        ["||2026-05-04 09:00:00|7|0", "||2026-05-05 09:00:00|8|0"]
    );
}

#[test]
fn mapping_reads_unknown_headers_and_files_without_any() {
    let row = "anna,2027-01-14,09:00,17:00,Inbound Calls";
    let expected = ["anna||2027-01-14 09:00:00|2027-01-14 17:00:00|Inbound Calls"];
    for title in ["", "Roster\n"] {
        let by_letters = mapped("A=agent,B=date,C=start,D=end,E=activity");
        assert_eq!(shifts(&format!("{title}{row}"), &by_letters), expected);
        let text = format!("{title}Who,When,In,Out,Task\n{row}");
        assert_eq!(shifts(&text, &mapped("who=agent,When=date,In=start,Out=end")), expected);

        let columns = serde_json::json!(FileColumns::of(&file(text), false, &of_queue()));
        assert_eq!(columns["sheets"][0]["columns"][2]["header"], "In");
        assert_eq!(columns["sheets"][0]["columns"][4]["meaning"], "activity");
    }
}

#[test]
fn column_that_could_change_the_meaning_is_never_ignored_silently() {
    let text = |header| format!("agent,start,end,{header}\nanna,2027-01-14 09:00,17:00,x");
    for header in
        ["Agent time zone", "Absence type", "Schedule exception", "Vacation", "PTO", "Sick"]
    {
        let error = read_shifts(&file(text(header)), &of_queue()).expect_err(header);
        assert!(error.message.contains("could change what the rows mean"), "{error:?}");
        assert_eq!(shifts(&text(header), &mapped(&format!("{header}=ignore"))).len(), 1);
    }
    let read = read_shifts(&file(text("Unpaid Break (minutes)")), &of_queue()).expect("a shift");
    assert!(read.warnings[0].contains("do not change what the rows mean"), "{read:?}");
    let read = read_history(&file("Start (EST),calls\n2026-05-04 09:00,1"), &of_queue());
    assert!(read.expect("an interval").warnings[0].contains("choose the file's time zone"));

    for (columns, words) in
        [("Zone=time_zone", "lacks the mapped column"), ("x=calls", "cannot mean")]
    {
        let error = read_shifts(&file(text("x")), &mapped(columns)).expect_err(columns);
        assert!(error.message.contains(words), "{error:?}");
    }
}

#[test]
fn values_of_an_unknown_column_can_stop_an_import() {
    let text = |column: &str| {
        let (header, value) = column.split_once('=').expect("a pair");
        format!("agent,start,end,calls,{header}\nanna,2027-01-14 09:00,17:00,1,{value}")
    };
    for column in [
        "Code=Vacation",
        "Segment= training",
        "Half=p.m.",
        "Note=Sick leave",
        "Foo=Absent",
        "Foo=off",
        "Place=Asia/Manila",
        "=Asia/Manila",
        "=Absent",
        "Day off=TRUE",
        "Foo=Off-duty",
        "Foo=No show",
        "Foo=no-show",
        "Foo=UTC+8",
        "Foo=Eastern Standard Time",
        "Location=asia/manila",
    ] {
        let error = read_shifts(&file(text(column)), &of_queue()).expect_err(column);
        assert!(error.message.contains("could change what the rows mean"), "{error:?}");
    }
    assert!(read_history(&file(text("AM/PM=PM")), &of_queue()).is_err());
    for column in ["Sick=no", "Laptop=x", "Note=training starts next week"] {
        assert_eq!(shifts(&text(column), &of_queue()).len(), 1, "{column}");
    }
}

#[test]
fn time_zone_in_a_title_or_a_note_is_used_or_has_a_warning() {
    let table = "start,calls\n2026-05-04 09:00,1";
    let read = |text: String, options: &ReadOptions| {
        let read = read_history(&file(text), options).expect("an interval");
        (read.intervals[0].start.clone(), read.warnings.join("\n"))
    };
    for text in [
        format!("Time zone: America/New_York\n{table}"),
        format!("Report,Queues\nTime zone,America/New_York\n{table}"),
        format!("{table}\nAll times are in America/New_York."),
    ] {
        assert_eq!(read(text.clone(), &of_queue()).0, "2026-05-04 09:00:00[America/New_York]");
        let chosen = ReadOptions { time_zone: "Asia/Manila".into(), ..of_queue() };
        assert_eq!(read(text, &chosen).0, "2026-05-04 09:00:00[Asia/Manila]");
    }

    for title in ["All times EST", "Times in UTC+8", "Pacific Time", "Europe/Rome and Asia/Manila"]
    {
        let (start, warnings) = read(format!("{title}\n{table}"), &of_queue());
        assert!(start.ends_with(":00") && warnings.contains("name a time zone"), "{title}");
    }
    assert_eq!(read(format!("Central Europe support, das ist alles\n{table}"), &of_queue()).1, "");
}

#[test]
fn subtotals_are_not_added_to_their_parts() {
    let text = "Queue,Date,Time,Language,Calls
                q,2026-05-04,09:00,DE,10\nq,2026-05-04,09:00,EN,10\nq,2026-05-04,09:00,All,20
                q,2026-05-04,09:30,Total,7\nq,2026-05-04,09:30,DE,7
                q,2026-05-04,10:00,All,5\nTotal for q,,,,32";
    let calls =
        ["09:00:00|20", "09:30:00|7", "10:00:00|5"].map(|it| format!("||2026-05-04 {it}|0"));
    for label in ["All", "(All)", "All languages", ""] {
        assert_eq!(history(&text.replace("All", label), &of_queue()), calls, "{label}");
    }
    for label in ["Grand Total", "Sub-total", "Sales Total", "Zwischensumme"] {
        assert_eq!(history(&text.replace("All", label), &of_queue()), calls, "{label}");
    }
    let queues = "start,queue,calls\n2026-05-04 09:00,q,1\n2026-05-04 09:00,Grand Total,1";
    assert_eq!(history(queues, &ReadOptions::default()).len(), 1);
    let unknown_language = text.replace("All,20", ",3");
    assert_eq!(history(&unknown_language, &of_queue())[0], "||2026-05-04 09:00:00|23|0");
}

#[test]
fn queue_in_the_file_wins_over_a_default_and_warns_about_a_choice() {
    let named = "queue,start,calls,offered\nsales,2026-05-04 09:00,9,10";
    let default = ReadOptions { default_queue: "q".into(), ..ReadOptions::default() };
    assert_eq!(history(named, &default), ["sales||2026-05-04 09:00:00|10|0"]);
    let unnamed = read_history(&file("start,calls\n2026-05-04 09:00,1"), &default);
    assert_eq!(unnamed.expect("an interval").queue, "q");

    let chosen = read_history(&file(named), &of_queue()).expect("an interval");
    assert!(
        chosen.warnings.iter().any(|it| it.contains("names the queue \"sales\"")),
        "{chosen:?}"
    );
}

#[test]
fn error_names_the_column_that_is_missing() {
    let error = read_history(&file("Datum;Uhrzeit;Eingang\n04.05.2026;09:00;7"), &of_queue());
    assert!(error.expect_err("no calls").message.contains("no known column for the offered calls"));
}
