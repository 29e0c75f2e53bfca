// tonic; ../../README.md says what it does.
use std::{env, error::Error, fs, path::Path, time::Duration};

use prost::Message;
use serde_json::json;
use tokio_stream::StreamExt;
use tonic::codec::CompressionEncoding;
use tonic::transport::{Certificate, Channel, ClientTlsConfig, Endpoint, Identity};
use tonic::{Code, Request, Status};

mod log {
    tonic::include_proto!("log.v1");
}
mod health {
    tonic::include_proto!("grpc.health.v1");
}
#[allow(dead_code)] // generated; the client reads only some of the messages
mod details {
    tonic::include_proto!("cairn.status");
}
use health::{
    HealthCheckRequest, health_check_response::ServingStatus, health_client::HealthClient,
};
use log::{ConsumeRequest, ProduceRequest, Record, log_client::LogClient};

type Outcome<T> = Result<T, Box<dyn Error>>;

async fn connect(address: &str, certificates: Option<&str>) -> Outcome<Channel> {
    let Some(directory) = certificates else {
        return Ok(Endpoint::from_shared(format!("http://{address}"))?
            .connect()
            .await?);
    };
    let read = |name| fs::read(Path::new(directory).join(name));
    let tls = ClientTlsConfig::new()
        .ca_certificate(Certificate::from_pem(read("ca.pem")?))
        .identity(Identity::from_pem(
            read("client.pem")?,
            read("client-key.pem")?,
        ));
    Ok(Endpoint::from_shared(format!("https://{address}"))?
        .tls_config(tls)?
        .connect()
        .await?)
}

fn request(topic: &str, value: Vec<u8>) -> ProduceRequest {
    let record = Record {
        value,
        ..Default::default()
    };
    ProduceRequest {
        topic: topic.into(),
        record: Some(record),
        ..Default::default()
    }
}

fn from(topic: &str, offset: u64) -> ConsumeRequest {
    ConsumeRequest {
        topic: topic.into(),
        offset,
        ..Default::default()
    }
}

// As the protocol writes it.
fn name_of(status: &Status) -> String {
    match status.code() {
        Code::Cancelled => "CANCELLED".into(),
        Code::OutOfRange => "OUT_OF_RANGE".into(),
        Code::Unimplemented => "UNIMPLEMENTED".into(),
        Code::DeadlineExceeded => "DEADLINE_EXCEEDED".into(),
        _ => status.to_string(),
    }
}

fn reason(status: &Status) -> Outcome<Option<String>> {
    let details = details::Status::decode(status.details())?.details;
    let info = details
        .iter()
        .find(|detail| detail.type_url.ends_with("/google.rpc.ErrorInfo"));
    Ok(match info {
        Some(info) => Some(details::ErrorInfo::decode(info.value.as_slice())?.reason),
        None => None,
    })
}

fn value_of(answer: log::ConsumeResponse) -> Vec<u8> {
    answer.record.unwrap_or_default().value
}

// The size of a value that was written and read again, if it is the same.
async fn there_and_back(client: &mut LogClient<Channel>, value: Vec<u8>) -> Outcome<Option<usize>> {
    let offset = client
        .produce(request("large", value.clone()))
        .await?
        .into_inner()
        .offset;
    let read = value_of(client.consume(from("large", offset)).await?.into_inner());
    Ok((read == value).then_some(value.len()))
}

#[tokio::main(flavor = "current_thread")]
async fn main() -> Outcome<()> {
    let arguments: Vec<String> = env::args().skip(1).collect();
    let (address, topic) = (&arguments[0], &arguments[1]);
    let channel = connect(address, arguments.get(2).map(String::as_str)).await?;
    let mut client = LogClient::new(channel.clone());
    let mut seen = json!({ "client": "tonic 0.14.11" });

    seen["produce"] = client
        .produce(request(topic, b"value 0".into()))
        .await?
        .into_inner()
        .offset
        .into();

    let to = topic.clone();
    let requests =
        tokio_stream::iter(1..=1000).map(move |i| request(&to, format!("value {i}").into()));
    let mut answers = client.produce_stream(requests).await?.into_inner();
    let mut in_order = 0;
    while let Some(answer) = answers.next().await {
        in_order += u64::from(answer?.offset == in_order + 1);
    }
    seen["produce_stream"] = in_order.into();

    let mut stream = client.consume_stream(from(topic, 0)).await?.into_inner();
    let mut in_order = 0;
    for i in 0..=1000 {
        let value = value_of(stream.message().await?.ok_or("the stream ended")?);
        in_order += i32::from(value == format!("value {i}").as_bytes());
    }
    seen["consume_stream"] = in_order.into();
    client.produce(request(topic, b"value 1001".into())).await?;
    let value = value_of(stream.message().await?.ok_or("the stream ended")?);
    seen["follow"] = String::from_utf8(value)?.into();
    drop(stream); // that is how it is cancelled; there is no status

    let status = client.consume(from(topic, 5000)).await.unwrap_err();
    seen["beyond_the_end"] = name_of(&status).into();
    seen["reason"] = reason(&status)?.into();

    let mut unknown = tonic::client::Grpc::new(channel.clone());
    unknown.ready().await?;
    let codec = tonic_prost::ProstCodec::<(), ()>::default();
    let path = "/log.v1.Log/Unknown".parse()?;
    seen["unknown_method"] = name_of(
        &unknown
            .unary(Request::new(()), path, codec)
            .await
            .unwrap_err(),
    )
    .into();

    // The client ends by itself what has no headers by then; these come at once, and the rest is the server's.
    let mut limited = Request::new(from("empty", 0));
    limited.set_timeout(Duration::from_millis(300));
    let status = match client.consume_stream(limited).await {
        Ok(stream) => stream.into_inner().message().await.unwrap_err(),
        Err(status) => status,
    };
    seen["deadline"] = name_of(&status).into();

    seen["large"] = there_and_back(&mut client, b"0123456789abcdef".repeat(3 << 16))
        .await?
        .into();
    let mut compressing = client.clone().send_compressed(CompressionEncoding::Gzip);
    seen["gzip"] = there_and_back(&mut compressing, vec![b'a'; 100_000])
        .await?
        .into();

    let mut health = HealthClient::new(channel);
    let question = HealthCheckRequest {
        service: "log.v1.Log".into(),
    };
    let status = health.check(question.clone()).await?.into_inner().status;
    seen["health"] = ServingStatus::try_from(status)?.as_str_name().into();
    let mut watch = health.watch(question).await?.into_inner();
    let status = watch.message().await?.ok_or("the watch ended")?.status;
    seen["watch"] = ServingStatus::try_from(status)?.as_str_name().into();
    drop(watch);

    println!("{seen}");
    Ok(())
}
